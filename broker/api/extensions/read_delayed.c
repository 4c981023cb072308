/* ReadDelayed: the waiting records of one partition, for a mirror. It needs the rights of a
 * mirror's user, because a plain consumer must not see a record before its time. */
#include "broker/api/extensions/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/admin.h"
#include "broker/replica/replicas.h"
#include "broker/request/authorize.h"
#include "messages/errors.h"
#include "messages/mirrors.h"
#include "storage/log_prefetch.h"

struct delayed_read {
    struct log_prefetch prefetch;
    struct request *request;
    struct shard *shard;
    uint64_t group_id;
};

static void attempt(struct log_prefetch *prefetch)
{
    struct delayed_read *read = container_of(prefetch, struct delayed_read, prefetch);
    const struct read_delayed_request *message = read->request->message;
    struct partition *partition =
        replicas_partition(read->shard->replicas, read->group_id, message->partition);
    struct read_delayed_response response = read_delayed_response_default;
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2); /* a page, or one larger record */
    response.error_code =
        partition != NULL ? partition_error(partition) : KAFKA_NOT_LEADER_OR_FOLLOWER;
    if (response.error_code != KAFKA_NONE ||
        delay_export(partition, message->cursor, prefetch, attempt, &arena, &response)) {
        log_prefetch_cancel(prefetch);
        request_answer(read->request, read->shard, &response);
    }
    arena_free(&arena);
}

static void arrived(struct shard *shard, struct mail *mail)
{
    struct delayed_read *read = request_of_mail(mail)->state;
    read->shard = shard;
    attempt(&read->prefetch);
}

static int16_t check(const struct request *request, const struct topic_image *topic)
{
    const struct read_delayed_request *message = request->message;
    if (request_authorize_topic(request, ACL_READ, topic->name) != KAFKA_NONE ||
        request_authorize_topic(request, ACL_DESCRIBE_CONFIGS, topic->name) != KAFKA_NONE) {
        return KAFKA_TOPIC_AUTHORIZATION_FAILED;
    }
    return message->partition >= 0 && message->partition < topic->partition_count
               ? KAFKA_NONE
               : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

void read_delayed_handle(struct request *request)
{
    const struct read_delayed_request *message = request->message;
    const struct topic_image *topic =
        metadata_topic_by_id(request->home->metadata, message->topic_id);
    struct read_delayed_response response = read_delayed_response_default;
    response.error_code = topic != NULL ? check(request, topic) : KAFKA_UNKNOWN_TOPIC_ID;
    if (response.error_code != KAFKA_NONE) {
        request_answer(request, request->home, &response);
        return;
    }
    struct delayed_read *read = request_take(request, 1, sizeof *read);
    read->request = request;
    read->group_id = topic_image_group(topic, message->partition)->id;
    request->state = read;
    request_send(request, broker_shard_of(request->home->broker, read->group_id), arrived);
}
