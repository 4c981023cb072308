/* A marker has no deadline, so its proposal ends in log order with those of a coordinator on the
 * same partition, or with the leadership. */

#include <assert.h>

#include "broker/replica/append.h"
#include "broker/replica/core/group.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/transactions/gate.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "protocol/control.h"

static void appended(struct append *base)
{
    struct marker_append *append = container_of(base, struct marker_append, append);
    struct partition *partition = base->partition;
    const struct group *group = partition->group;
    block_unref(base->payload.block);
    if (group->leads) {
        transaction_gate_end_marker(partition, append->marker.producer_id);
    }
    if (group->leads && base->outcome.state == APPEND_COMMITTED && group->machine != NULL &&
        group->machine->marked != NULL) {
        group->machine->marked(partition, append->marker.producer_id, append->marker.commit);
    }
    append->done(append, append_error(base->outcome.cause)); /* a repeated marker is harmless */
}

void partition_append_marker(struct partition *partition, struct marker_append *append)
{
    struct transaction_marker *marker = &append->marker;
    assert(append->done != NULL && append->append.payload.block == NULL);
    int16_t error = partition_error(partition);
    /* The gate knows only transactions that began in this leader epoch. Version 2 needs no help. */
    if (error == KAFKA_NONE && !marker->raises_epoch) {
        error = partition_epoch_error(partition, append->leader_epoch);
    }
    if (error == KAFKA_NONE) {
        error = transaction_gate_begin_marker(partition, marker);
    }
    if (error != KAFKA_NONE) {
        append->done(append, error);
        return;
    }
    struct buffer bytes = {0};
    buffer_extend(&bytes, GROUP_PAYLOAD_PREFIX);
    batch_write_marker(&bytes, marker->producer_id, marker->epoch, marker->coordinator_epoch,
                       marker->commit, clock_wall_ms());
    struct block *block = block_copy(buffer_view(&bytes));
    buffer_free(&bytes);
    append->append.payload = slice_of(block, 0, block->capacity);
    append->append.done = appended;
    partition_append(partition, &append->append);
}
