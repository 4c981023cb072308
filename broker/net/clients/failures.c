/* A retriable error describes the cluster, as in a rolling restart. It counts only for a producer,
 * and only until that writes to the topic again. */
#include "broker/net/clients/failures.h"

#include <stdio.h>

#include "base/buffer.h"
#include "base/min_max.h"
#include "broker/net/connection.h"
#include "io/problems.h"
#include "messages/errors.h"
#include "protocol/steering.h"

enum { SUBJECT_BYTES = 2 * CLIENT_MAX_NAME_BYTES + 4 };

/* The protocol steers a sound client with these, after a rebalance or a change of leader. */
static bool is_recoverable(int16_t code)
{
    return code == KAFKA_MEMBER_ID_REQUIRED || code == KAFKA_REBALANCE_IN_PROGRESS ||
           code == KAFKA_UNKNOWN_MEMBER_ID || code == KAFKA_ILLEGAL_GENERATION ||
           code == KAFKA_FENCED_MEMBER_EPOCH || code == KAFKA_STALE_MEMBER_EPOCH ||
           code == KAFKA_GROUP_ID_NOT_FOUND || code == KAFKA_OFFSET_OUT_OF_RANGE ||
           code == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER || code == KAFKA_UNKNOWN_PRODUCER_ID ||
           code == KAFKA_DUPLICATE_SEQUENCE_NUMBER || code == KAFKA_OPERATION_NOT_ATTEMPTED ||
           code == KAFKA_INVALID_RECORD_STATE || code == KAFKA_REBOOTSTRAP_REQUIRED;
}

struct advice {
    int16_t code;
    const char *reason; /* unless the response has one */
    const char *remedy;
};

#define GRANT "Grant the user that right with ottla acl, or correct the name in the client."
#define SHRINK "Send smaller records or batches, or raise the topic's max.message.bytes."
#define FENCED "another producer has started with the same id, or its transaction has timed out"
#define OWN_ID \
    "Give each running producer its own transactional.id, or raise transaction.timeout.ms."
#define INSTANCE "another member has the same group.instance.id"
#define OWN_INSTANCE "Give each consumer its own group.instance.id."
#define SEE_TOPIC "Run ottla topic describe TOPIC, and start the brokers of its replicas."

static const struct advice advice_table[] = {
    {KAFKA_TOPIC_AUTHORIZATION_FAILED, NULL, GRANT},
    {KAFKA_GROUP_AUTHORIZATION_FAILED, NULL, GRANT},
    {KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED, NULL, GRANT},
    {KAFKA_CLUSTER_AUTHORIZATION_FAILED, NULL, GRANT},
    {KAFKA_MESSAGE_TOO_LARGE, NULL, SHRINK},
    {KAFKA_RECORD_LIST_TOO_LARGE, NULL, SHRINK},
    {KAFKA_INVALID_RECORD, NULL,
     "Correct the producer's records, or the topic's setting that rejects them."},
    {KAFKA_INVALID_TIMESTAMP, NULL,
     "Correct the producer's clock or timestamps, or the topic's message.timestamp.before.max.ms "
     "and message.timestamp.after.max.ms."},
    {KAFKA_INVALID_TRANSACTION_TIMEOUT,
     "its transaction.timeout.ms exceeds the broker's transaction.max.timeout.ms",
     "Lower the one, or raise the other."},
    {KAFKA_INVALID_PRODUCER_EPOCH, FENCED, OWN_ID},
    {KAFKA_PRODUCER_FENCED, FENCED, OWN_ID},
    {KAFKA_INCONSISTENT_GROUP_PROTOCOL, "it has no assignor in common with the group's members",
     "List an assignor of the running members in its partition.assignment.strategy too, or give "
     "it another group.id."},
    {KAFKA_INVALID_SESSION_TIMEOUT, "the broker does not allow its session.timeout.ms",
     "Choose one between group.min.session.timeout.ms and group.max.session.timeout.ms."},
    {KAFKA_FENCED_INSTANCE_ID, INSTANCE, OWN_INSTANCE},
    {KAFKA_UNRELEASED_INSTANCE_ID, INSTANCE, OWN_INSTANCE},
    {KAFKA_GROUP_MAX_SIZE_REACHED, NULL, "Run fewer consumers, or raise the group's max size."},
    {KAFKA_INVALID_REPLICATION_FACTOR, "its topic cannot be created with so few brokers",
     "Start more brokers, or lower default.replication.factor."},
    {KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "the topic or partition does not exist",
     "Correct the name in the client, or create the topic."},
    {KAFKA_NOT_ENOUGH_REPLICAS, "too few replicas are in sync for min.insync.replicas",
     "Start the missing brokers, or lower the topic's min.insync.replicas."},
    {KAFKA_KAFKA_STORAGE_ERROR, "the partition's disk is full or has failed",
     "Free some space, or see the findings about disks."},
    {KAFKA_NOT_LEADER_OR_FOLLOWER, "this broker does not lead the partition", SEE_TOPIC},
    {KAFKA_REQUEST_TIMED_OUT, "no majority of the replicas has stored the batch", SEE_TOPIC},
};

static struct advice advice_for(int16_t code)
{
    for (size_t i = 0; i < sizeof advice_table / sizeof *advice_table; i++) {
        if (advice_table[i].code == code) {
            return advice_table[i];
        }
    }
    return (struct advice){code};
}

struct application_name {
    struct view client;
    const char *user;
    char subject[SUBJECT_BYTES];
};

static struct application_name name_of(const struct connection *connection, struct view client_id)
{
    struct application_name name = {client_application_name(client_id),
                                    connection->principal != NULL ? connection->principal
                                                                  : "ANONYMOUS"};
    name.client.length = min_u64(name.client.length, CLIENT_MAX_NAME_BYTES);
    (void)snprintf(name.subject, sizeof name.subject, "%.*s (%s)", VIEW_PRINT(name.client),
                   name.user);
    return name;
}

static void add_name(struct buffer *out, const char *kind, struct view name)
{
    if (name.length > 0) {
        buffer_append_text(out, out->length == 0 ? ", for " : " and ");
        buffer_append_text(out, kind);
        buffer_append(out, name.data, min_u64(name.length, CLIENT_MAX_NAME_BYTES / 2));
    }
}

void client_failed_request(struct connection *connection, const struct client_failure *failure)
{
    bool is_retried = kafka_error_is_retriable(failure->code);
    if (failure->code == KAFKA_NONE || is_recoverable(failure->code) ||
        (is_retried && !failure->is_of_write)) {
        return;
    }
    const struct application_name name = name_of(connection, failure->client_id);
    const struct advice advice = advice_for(failure->code);
    const char *reason = failure->reason != NULL ? failure->reason : advice.reason;
    struct buffer names = {0};
    add_name(&names, "topic ", failure->topic);
    add_name(&names, "group ", failure->group);
    add_name(&names, "transactional id ", failure->transactional_id);
    connection->activity.is_blocked |= is_retried;
    problem_note(
        is_retried ? PROBLEM_CLIENT_BLOCKED : PROBLEM_CLIENT_FAILING,
        ABOUT(NULL, view_text(name.subject), failure->topic, failure->group,
              failure->transactional_id, is_retried ? (int64_t)view_hash(0, failure->topic) : 0,
              .remedy = advice.remedy),
        "Client \"%.*s\" of user \"%.*s\" at %.*s %s %s in %s%.*s%s%s.", VIEW_PRINT(name.client),
        CLIENT_MAX_NAME_BYTES, name.user, VIEW_PRINT(address_host(view_text(connection->address))),
        is_retried ? "gets nothing written, and keeps getting" : "keeps getting",
        kafka_error_name(failure->code), failure->api, VIEW_PRINT(buffer_view(&names)),
        reason != NULL ? ": " : "", reason != NULL ? reason : "");
    buffer_free(&names);
}

void client_has_written(struct connection *connection, struct view client_id, struct view topic)
{
    if (connection->activity.is_blocked) {
        const struct application_name name = name_of(connection, client_id);
        connection->activity.is_blocked =
            problem_end_note(PROBLEM_CLIENT_BLOCKED, ABOUT(.subject = view_text(name.subject),
                                                           .number = (int64_t)view_hash(0, topic)));
    }
}

void client_failed_login(struct view listener, struct view address, struct view user,
                         const char *reason)
{
    const struct view host = address_host(address);
    char subject[SUBJECT_BYTES];
    char as_user[SUBJECT_BYTES] = "";
    (void)snprintf(subject, sizeof subject, "%.*s (%.*s)", VIEW_PRINT(host), VIEW_PRINT(listener));
    if (user.data != NULL) {
        user.length = user.length < CLIENT_MAX_NAME_BYTES ? user.length : CLIENT_MAX_NAME_BYTES;
        (void)snprintf(as_user, sizeof as_user, " as user \"%.*s\"", VIEW_PRINT(user));
    }
    problem_note(PROBLEM_CLIENT_REJECTED, ABOUT(.subject = view_text(subject)),
                 "A client at %.*s keeps failing to connect to listener %.*s%s: %s.",
                 VIEW_PRINT(host), VIEW_PRINT(listener), as_user, reason);
}
