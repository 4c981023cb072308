/* The pause is a topic config, and the restore carries it over to the new topic. So the cluster has
 * all state, and a repeated command finishes what an interrupted one has begun. Each command has a
 * copy of its own, and the controller replaces the topic only for the one that the pause names. */
#include "client/admin/backups/interim.h"

#include <assert.h>
#include <string.h>

#include "base/min_max.h"
#include "client/admin/configs.h"
#include "client/admin/extensions.h"
#include "client/admin/offsets.h"
#include "client/admin/topics.h"
#include "client/admin/backups/key_placement.h"
#include "client/records/partition_reader.h"
#include "client/records/producer.h"
#include "io/random.h"
#include "messages/describe_configs.h"
#include "messages/metadata.h"
#include "protocol/restore_pause.h"

enum { FETCH_BYTES = 1 << 20, BATCH_BYTES = 512 << 10, MAX_RECORD_BYTES = 64 << 20 };

struct copier {
    struct interim *interim;
    struct producer *producer;
    int32_t partition_count;  /* of the target */
    key_placement *place_key; /* null: a record keeps its partition */
    bool may_reject;
    struct last_failure undelivered;
};

static bool describe(struct interim *interim, const char *name, struct topic_infos *topics)
{
    return admin_describe_topics(interim->client, interim->arena, (struct strings){&name, 1},
                                 topics);
}

/* Null if that broker does not have the config. */
static bool read_config(struct interim *interim, struct target broker, const char *key,
                        const char **value)
{
    struct view name = view_text(key);
    struct describe_configs_request_describe_configs_resource resource = {
        ADMIN_TOPIC, view_text(interim->topic), &name, 1};
    struct describe_configs_response response;
    if (!client_request(interim->client, broker, API_DESCRIBE_CONFIGS,
                        &(struct describe_configs_request){&resource, 1}, interim->arena,
                        &response) ||
        !client_check_results(interim->client, response.results_count, 1) ||
        !client_check(interim->client, response.results->error_code,
                      response.results->error_message)) {
        return false;
    }
    *value = response.results->configs_count > 0 && response.results->configs->value.length > 0
                 ? text_of(interim->arena, response.results->configs->value)
                 : NULL;
    return true;
}

bool interim_find(struct interim *interim)
{
    struct topic_infos topics;
    const char *pause;
    char id[UUID_TEXT_LENGTH + 1];
    interim->state = INTERIM_NONE;
    if (!client_fetch_topics(interim->client, &(struct strings){&interim->topic, 1}, interim->arena,
                             &topics)) {
        return false;
    }
    if (topics.count != 1 || topics.items->error_code != KAFKA_NONE) {
        return true; /* the restore itself fails if the topic is only hidden */
    }
    if (!read_config(interim, TO_ANY, RESTORE_PAUSE_KEY, &pause)) {
        return false;
    }
    interim->id = topics.items->id;
    uuid_text(interim->id, id);
    const char *prefix = text_format(interim->arena, "%.200s.interim.%s.", interim->topic, id);
    if (pause != NULL && !text_starts_with(pause, prefix)) {
        interim->state = INTERIM_REPLACED;
        interim->copy = pause;
    } else {
        interim->state = INTERIM_PRESENT;
        interim->copy = text_format(interim->arena, "%s%06x", prefix, (int)random_below(1 << 24));
        interim->earlier_copy = pause;
    }
    return true;
}

static bool set_pause(struct interim *interim, bool is_paused)
{
    const char *key = RESTORE_PAUSE_KEY;
    struct props set = {0};
    if (is_paused) {
        props_set(interim->arena, &set, key, interim->copy);
    }
    return admin_alter_config(interim->client, interim->arena, ADMIN_TOPIC, interim->topic, set,
                              (struct strings){&key, !is_paused});
}

static bool shows_pause(struct interim *interim, struct target broker)
{
    const char *pause;
    return read_config(interim, broker, RESTORE_PAUSE_KEY, &pause) &&
           ((pause != NULL && strcmp(pause, interim->copy) == 0) ||
            failure_set(client_last_failure(interim->client), KAFKA_NOT_ENOUGH_REPLICAS,
                        "Broker %d does not show the pause. Is it older than release 0.8.0?",
                        broker.id));
}

static bool shows_new_topic(struct interim *interim, struct target broker)
{
    struct metadata_request_metadata_request_topic topic = {.name = view_text(interim->topic)};
    struct metadata_response response;
    return client_request(interim->client, broker, API_METADATA,
                          &(struct metadata_request){&topic, 1}, interim->arena, &response) &&
           client_check_results(interim->client, response.topics_count, 1) &&
           (!uuid_equal(response.topics->topic_id, interim->id) ||
            failure_set(client_last_failure(interim->client), KAFKA_LEADER_NOT_AVAILABLE,
                        "Broker %d still has the former topic.", broker.id));
}

static bool await_brokers(struct interim *interim, bool (*shows)(struct interim *, struct target))
{
    struct cluster_info cluster;
    struct retry retry = client_retry_start(interim->client);
    if (!client_cluster(interim->client, interim->arena, &cluster)) {
        return false;
    }
    EACH(broker, cluster.nodes) {
        while (!shows(interim, TO_NODE(broker->id))) {
            if (!client_backoff(interim->client, &retry)) {
                return false;
            }
        }
    }
    return true;
}

bool interim_await_replacement(struct interim *interim)
{
    return await_brokers(interim, shows_new_topic);
}

/* Waits until the records from before the pause are committed, and their transactions ended. */
static bool await_ends(struct interim *interim, struct topic_partitions partitions,
                       struct partition_offsets *ends)
{
    struct client *client = interim->client;
    struct retry retry = client_retry_start(client);
    const char *own_id = client_settings(client)->client_id;
    for (;;) {
        struct partition_offsets stable;
        client_settings(client)->client_id = RESTORE_CLIENT_ID;
        bool is_read =
            admin_require_offsets(client, interim->arena, partitions, ADMIN_LATEST, ends);
        client_settings(client)->client_id = own_id;
        is_read = is_read &&
                  admin_list_stable_offsets(client, interim->arena, partitions, &stable) &&
                  admin_check_offsets(client, stable);
        for (int32_t i = 0; is_read && i < ends->count; i++) {
            is_read = stable.items[i].offset >= ends->items[i].offset ||
                      failure_set(client_last_failure(client), KAFKA_OFFSET_NOT_AVAILABLE,
                                  "%s has an open transaction. Stop its producer first.",
                                  admin_partition_name(interim->arena, ends->items[i].key));
        }
        if (is_read || !client_backoff(client, &retry)) {
            return is_read;
        }
    }
}

static void delivered(void *context, const struct delivery *delivery)
{
    struct copier *copier = context;
    struct interim *interim = copier->interim;
    int code = delivery->failure.code;
    if (code == KAFKA_NONE) {
        interim->record_count += delivery->record_count;
    } else if (copier->may_reject &&
               (producer_blames_record(code) || code == KAFKA_POLICY_VIOLATION)) {
        interim->rejected_count += delivery->record_count;
        if (interim->rejection == NULL) {
            interim->rejection = text_format(interim->arena, "%s", delivery->failure.message);
        }
    } else if (copier->undelivered.code == KAFKA_NONE) {
        failure_set(&copier->undelivered, code, "%s", delivery->failure.message);
    }
}

static bool send_record(struct copier *copier, int32_t partition, const struct record *record)
{
    struct arena arena;
    struct record_header header;
    struct record_header *headers = NULL;
    struct producer_record copy = {record->key, record->value, .timestamp_ms = record->timestamp};
    array_arena_init(&arena);
    for (struct view rest = record->headers; record_next_header(&rest, &header) == STATUS_OK;) {
        *ARRAY_PUSH_TO(&arena, headers, copy.header_count) = header;
    }
    copy.headers = headers;
    copy.partition = copier->place_key != NULL && record->key.data != NULL
                         ? copier->place_key(record->key, copier->partition_count)
                         : partition % copier->partition_count;
    bool is_sent = producer_send(copier->producer, &copy);
    arena_free(&arena);
    return is_sent;
}

/* Returns STATUS_NOT_FOUND at the end of the partition, and if retention has passed the offset. */
static enum status copy_from(struct copier *copier, struct topic_partition partition,
                             int64_t *offset)
{
    struct partition_reader reader;
    struct record record;
    enum status status = STATUS_OK;
    partition_reader_init(&reader, copier->interim->client, FETCH_BYTES);
    reader.reads_committed = true;
    while (status == STATUS_OK) {
        status =
            partition_reader_read(&reader, partition.topic, partition.partition, *offset, &record);
        if (status == STATUS_OK) {
            status = send_record(copier, partition.partition, &record) ? STATUS_OK : STATUS_IO;
            *offset = record.offset + 1;
        }
    }
    *offset = status == STATUS_NOT_FOUND ? max_i64(*offset, reader.position) : *offset;
    partition_reader_free(&reader);
    return status;
}

/* A new leader may serve less than the end for a moment, so an empty read is not the end. */
static bool copy_partition(struct copier *copier, struct partition_offset end)
{
    struct client *client = copier->interim->client;
    struct retry retry = client_retry_start(client);
    for (int64_t offset = 0;;) {
        struct partition_offsets start;
        if (!admin_require_offsets(client, copier->interim->arena,
                                   (struct topic_partitions){&end.key, 1}, ADMIN_EARLIEST,
                                   &start)) {
            return false;
        }
        int64_t before = offset = max_i64(offset, start.items->offset);
        if (copy_from(copier, end.key, &offset) != STATUS_NOT_FOUND) {
            return false;
        }
        retry = offset > before ? client_retry_start(client) : retry;
        if (offset >= end.offset) {
            return true;
        }
        client_check(client, KAFKA_OFFSET_NOT_AVAILABLE, VIEW_NULL);
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
}

static bool copy_records(struct copier *copier, struct partition_offsets ends, const char *to)
{
    struct client *client = copier->interim->client;
    struct producer_settings settings;
    const char *error =
        producer_settings_read(copier->interim->arena, &(struct props){0}, &settings);
    assert(error == NULL);
    (void)error;
    settings.is_exact = true;
    settings.max_in_flight = 1;
    settings.compression = COMPRESSION_LZ4;
    settings.batch_bytes = BATCH_BYTES;
    settings.max_request_bytes = MAX_RECORD_BYTES;
    settings.buffer_bytes = 2 * (int64_t)MAX_RECORD_BYTES;
    copier->interim->record_count = 0;
    copier->producer = producer_new(client, to, &settings, delivered, copier);
    bool is_done = true;
    EACH(end, ends) {
        is_done = is_done && copy_partition(copier, *end);
    }
    is_done =
        is_done && producer_flush(copier->producer) &&
        client_check(client, copier->undelivered.code, view_text(copier->undelivered.message));
    producer_free(copier->producer);
    return is_done;
}

static bool delete_copy(struct interim *interim, const char *name)
{
    return name == NULL ||
           admin_check_list(
               interim->client,
               admin_delete_topics(interim->client, interim->arena, (struct strings){&name, 1}),
               1) ||
           client_failure(interim->client).code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static bool create_copy(struct interim *interim, int32_t partition_count)
{
    struct new_topic copy = {interim->copy, partition_count, -1};
    props_set(interim->arena, &copy.configs, "cleanup.policy", "delete");
    props_set(interim->arena, &copy.configs, "retention.ms", "-1");
    props_set(interim->arena, &copy.configs, "retention.bytes", "-1");
    props_set(interim->arena, &copy.configs, "max.message.bytes", "2147483647");
    props_set(interim->arena, &copy.configs, "message.timestamp.type", "CreateTime");
    props_set(interim->arena, &copy.configs, "write.caching", "false");
    return admin_create_topic(interim->client, interim->arena, &copy);
}

/* They would go with the topic, and no copy can take them along. */
static bool has_no_delayed_records(struct interim *interim)
{
    struct delayed_topics topics;
    if (!admin_list_delayed(interim->client, interim->arena, &topics)) {
        return false;
    }
    const struct delayed_topic *found = ARRAY_FIND(topics, interim->topic);
    return (!topics.is_in_doubt && (found == NULL || found->waiting == 0)) ||
           failure_set(client_last_failure(interim->client), FAILURE_ARGUMENT,
                       "Topic %s %s delayed records that are not due yet. Restore under another "
                       "name, or try again when they are delivered.",
                       interim->topic, found != NULL ? "has" : "may have");
}

bool interim_save(struct interim *interim)
{
    struct topic_infos topics;
    struct partition_offsets ends;
    /* Any replica may become the leader. */
    if (!set_pause(interim, true) || !await_brokers(interim, shows_pause) ||
        !describe(interim, interim->topic, &topics)) {
        return false;
    }
    if (!uuid_equal(topics.items->id, interim->id)) {
        return client_check(interim->client, FAILURE_ARGUMENT,
                            VIEW_LITERAL("Another command has replaced the topic."));
    }
    struct topic_partitions partitions = admin_partitions_of(interim->arena, topics);
    struct copier copier = {interim, .partition_count = partitions.count};
    interim->is_saved = create_copy(interim, partitions.count) &&
                        await_ends(interim, partitions, &ends) && has_no_delayed_records(interim) &&
                        await_ends(interim, partitions, &ends) && /* one may just have been due */
                        copy_records(&copier, ends, interim->copy);
    return interim->is_saved;
}

/* A request without a response may have replaced the topic, or still do so. A finished copy
 * therefore stays. */
static bool is_unreplaced(struct interim *interim)
{
    struct topic_infos topics;
    return !interim->is_saved || (describe(interim, interim->topic, &topics) &&
                                  uuid_equal(topics.items->id, interim->id));
}

void interim_abandon(struct interim *interim)
{
    struct last_failure failure = *client_last_failure(interim->client);
    const char *pause;
    if (is_unreplaced(interim) && read_config(interim, TO_ANY, RESTORE_PAUSE_KEY, &pause) &&
        (pause == NULL || strcmp(pause, interim->copy) != 0 || set_pause(interim, false)) &&
        !interim->is_saved) {
        (void)delete_copy(interim, interim->copy);
    }
    *client_last_failure(interim->client) = failure;
}

bool interim_append(struct interim *interim)
{
    struct client *client = interim->client;
    struct topic_infos copy;
    struct topic_infos restored;
    struct partition_offsets ends;
    if (!describe(interim, interim->copy, &copy) || !describe(interim, interim->topic, &restored) ||
        !admin_require_offsets(client, interim->arena, admin_partitions_of(interim->arena, copy),
                               ADMIN_LATEST, &ends)) {
        return false;
    }
    struct copier copier = {interim, .partition_count = restored.items->partitions.count,
                            .may_reject = true};
    if (copy.items->partitions.count != copier.partition_count &&
        !key_placement_find(client, interim->arena, restored.items, &copier.place_key)) {
        return false;
    }
    const char *own_id = client_settings(client)->client_id;
    client_settings(client)->client_id = RESTORE_CLIENT_ID;
    bool is_done = copy_records(&copier, ends, interim->topic);
    client_settings(client)->client_id = own_id;
    return is_done && set_pause(interim, false) &&
           (interim->rejected_count > 0 || delete_copy(interim, interim->copy)) &&
           delete_copy(interim, interim->earlier_copy);
}
