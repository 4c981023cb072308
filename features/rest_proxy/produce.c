/* The topic, the producer and the status of a request that produces. */
#include "features/rest_proxy/produce.h"

#include "io/clock.h"

enum { CREATION_WAIT_MS = 3000 };

struct bulk_writer rest_writer(struct rest_exchange *exchange)
{
    const struct rest_settings *settings = &exchange->proxy->settings;
    rest_authorize(exchange, ACL_WRITE, ACL_TOPIC, view_text(exchange->parts[PART_TOPIC]));
    return (struct bulk_writer){exchange->client, &exchange->call->producer, settings->compression,
                                settings->delivery_ms, settings->sticky_bytes};
}

struct view *rest_record_side(struct bulk_record *item, enum rest_side side)
{
    return side == SIDE_KEY ? &item->record.key : &item->record.value;
}

/* A broker that creates the topic may first report it as unknown. */
const struct topic_info *rest_find_or_create_topic(struct rest_exchange *exchange)
{
    struct client *client = exchange->client;
    const char *name = exchange->parts[PART_TOPIC];
    struct retry retry = client_retry_start(client);
    uint64_t unknown_end_ms = clock_monotonic_ms() + CREATION_WAIT_MS;
    const struct topic_info *topic;
    client_settings(client)->auto_creates_topics = true;
    while ((topic = client_topic(client, name, retry.deadline)) == NULL) {
        int code = client_failure(client).code;
        if (code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION && clock_monotonic_ms() >= unknown_end_ms) {
            task_fail(exchange->task, rest_code_of(exchange, code),
                      "Topic %s does not exist, and the cluster has not created it.", name);
        }
        rest_check(exchange, client_backoff(client, &retry));
    }
    return topic;
}

void rest_check_partition(struct rest_exchange *exchange, const struct topic_info *topic,
                          int32_t partition)
{
    if (partition >= topic->partitions.count) {
        task_fail(exchange->task, REST_NO_PARTITION, "Topic %s has no partition %d.", topic->name,
                  partition);
    }
}

int rest_write_status(const struct rest_exchange *exchange, const struct bulk_writer *writer)
{
    if (writer->failure == KAFKA_NONE) {
        return writer->stored_count == 0 && writer->bad_count > 0 ? REST_FAILED : REST_OK;
    }
    int code = rest_code_of(exchange, writer->failure);
    if (code == REST_DENIED || code == REST_KAFKA_LOGIN) {
        return code / 100;
    }
    return code == REST_KAFKA_REJECTED || code == REST_KAFKA_FINAL ? REST_FAILED : REST_BUSY;
}
