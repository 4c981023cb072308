/* The table from the cause of a failed append to a Kafka error. */
#include "broker/replica/append.h"
#include "messages/errors.h"

int16_t append_error(enum append_cause cause)
{
    switch (cause) {
    case CAUSE_NONE:
        return KAFKA_NONE;
    case CAUSE_NOT_LEADER:
    case CAUSE_CLOSED:
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    case CAUSE_STORAGE:
        return KAFKA_KAFKA_STORAGE_ERROR;
    case CAUSE_SMALL_ISR:
    case CAUSE_BUSY:
        return KAFKA_NOT_ENOUGH_REPLICAS;
    case CAUSE_TIMEOUT:
        return KAFKA_REQUEST_TIMED_OUT;
    case CAUSE_OFFSET_RANGE:
        return KAFKA_OFFSET_OUT_OF_RANGE;
    case CAUSE_FENCED:
    case CAUSE_SEQUENCE:
    case CAUSE_TRANSACTION:
    case CAUSE_INVALID:
        break;
    }
    return KAFKA_UNKNOWN_SERVER_ERROR;
}
