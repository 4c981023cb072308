/* A new active controller, or one whose job has failed, writes all descriptions again. */
#include "features/backup/publisher.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/sorted.h"
#include "features/backup/metadata_copy.h"
#include "features/backup/state.h"
#include "broker/quorum/metadata_state.h"
#include "io/clock.h"

enum { MAX_DESCRIBE_INTERVAL_MS = 1000 };

struct description {
    struct object_name name;
    struct buffer bytes;
};

static uint64_t task_interval_ms(const struct broker *broker)
{
    return (uint64_t)config_long(broker->config, CONFIG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS);
}

static int by_digest(const void *left, const void *right)
{
    return memcmp(left, right, sizeof(uint64_t));
}

/* Queues the description unless it is stored. Returns its digest. */
static uint64_t describe(struct publisher *publisher, const struct remote_node *node,
                         struct backup_metadata metadata)
{
    const struct backup_metadata_topic *topic = metadata.topics;
    struct description description = {
        object_name("%s" LAYOUT_DESCRIPTION,
                    layout_topic(node->folder.text, topic->name, topic->topic_id).text)};
    struct buffer bytes = {0};
    catalog_encode_metadata(&metadata, &bytes);
    uint64_t digest =
        load_be64(topic->topic_id.bytes) ^ load_be32(bytes.data + bytes.length - sizeof(uint32_t));
    size_t count = publisher->stored.length / sizeof digest;
    buffer_free(&bytes);
    if (count == 0 ||
        bsearch(&digest, publisher->stored.data, count, sizeof digest, by_digest) == NULL) {
        metadata.time_ms = clock_wall_ms();
        catalog_encode_metadata(&metadata, &description.bytes);
        buffer_append(&publisher->pending, &description, sizeof description);
    }
    return digest;
}

static void describe_topics(struct publisher *publisher, const struct broker *broker)
{
    const struct image *image = broker->metadata->image;
    const struct topic_image *topic;
    struct buffer digests = {0};
    struct arena arena;
    struct broker_defaults defaults = {&arena};
    arena_init(&arena, SIZE_MAX / 2);
    if (!config_is_controller_only(broker->config)) {
        defaults_add_config(&defaults, image_broker_config(image));
    }
    for (uint32_t cursor = 0; (topic = image_next_topic(image, &cursor)) != NULL;) {
        const struct topic_settings *settings = topic_image_settings(topic);
        if (settings->is_tiered && !settings->is_restoring && topic->group_count > 0) {
            struct backup_metadata_topic copy = metadata_copy_topic(topic, 0, &arena);
            uint64_t digest =
                describe(publisher, broker->remote,
                         (struct backup_metadata){.topics = &copy,
                                                  .topics_count = 1,
                                                  .defaults = defaults.items,
                                                  .defaults_count = defaults.count,
                                                  .adopted_ms = broker->remote->adopted_ms});
            buffer_append(&digests, &digest, sizeof digest);
        }
    }
    sort_items(digests.data, digests.length / sizeof(uint64_t), sizeof(uint64_t), by_digest);
    buffer_free(&publisher->stored);
    publisher->stored = digests;
    arena_free(&arena);
}

static enum status write_peers(struct publisher *publisher)
{
    const struct remote_node *node = publisher->job.node;
    struct buffer names = {0};
    enum status status = object_list(node->store, LAYOUT_ROOT, &names, &publisher->job.error);
    EACH_OBJECT(name, &names) {
        struct view known = buffer_view(&publisher->peers);
        if (status == STATUS_OK && strlen(name) == UUID_TEXT_LENGTH + 1 &&
            strstr(node->folder.text, name) == NULL &&
            memmem(known.data, known.length, name, strlen(name)) == NULL) {
            status = object_put(
                node->store,
                object_name("%s" LAYOUT_PEERS "%.*s", node->folder.text, UUID_TEXT_LENGTH, name)
                    .text,
                LAYOUT_NO_CONTENT, &publisher->job.error);
        }
    }
    buffer_free(&publisher->peers);
    publisher->peers = names;
    return status;
}

static enum status publish(struct remote_job *job)
{
    struct publisher *publisher = container_of(job, struct publisher, job);
    const struct description *all = (const void *)publisher->pending.data;
    enum status status = publisher->lists_peers ? write_peers(publisher) : STATUS_OK;
    for (size_t i = 0; i < publisher->pending.length / sizeof *all && status == STATUS_OK; i++) {
        status =
            object_put(job->node->store, all[i].name.text, buffer_view(&all[i].bytes), &job->error);
    }
    return status;
}

static void published(struct remote_job *job, enum status status)
{
    struct publisher *publisher = container_of(job, struct publisher, job);
    struct description *all = (void *)publisher->pending.data;
    for (size_t i = 0; i < publisher->pending.length / sizeof *all; i++) {
        buffer_free(&all[i].bytes);
    }
    buffer_free(&publisher->pending);
    publisher->is_busy = false;
    if (status != STATUS_OK) {
        publisher_free(publisher);
        publisher->describe_ms = clock_monotonic_ms() + task_interval_ms(job->shard->broker);
    }
}

void publisher_tick(struct backups *backups, uint64_t now_ms)
{
    struct publisher *publisher = &backups->publisher;
    struct broker *broker = backups->broker;
    uint64_t interval_ms = task_interval_ms(broker);
    if (publisher->is_busy || now_ms < publisher->describe_ms || !broker->remote->is_verified) {
        return;
    }
    if (publisher->epoch != backups->epoch) {
        publisher->epoch = backups->epoch;
        publisher_free(publisher);
    }
    if (publisher->metadata_offset != broker->metadata->rounds_end) {
        publisher->metadata_offset = broker->metadata->rounds_end;
        publisher->describe_ms =
            now_ms +
            (interval_ms < MAX_DESCRIBE_INTERVAL_MS ? interval_ms : MAX_DESCRIBE_INTERVAL_MS);
        describe_topics(publisher, broker);
    }
    publisher->lists_peers = broker->remote->last_backup_ms > 0 && now_ms >= publisher->peers_ms;
    publisher->peers_ms = publisher->lists_peers ? now_ms + interval_ms : publisher->peers_ms;
    publisher->is_busy = publisher->lists_peers || publisher->pending.length > 0;
    if (publisher->is_busy) {
        publisher->job = (struct remote_job){REMOTE_CONTROL, publish, published};
        remote_job_submit(&broker->shards[0], &publisher->job);
    }
}

void publisher_free(struct publisher *publisher)
{
    assert(!publisher->is_busy && publisher->pending.length == 0);
    buffer_free(&publisher->stored);
    buffer_free(&publisher->peers);
    publisher->metadata_offset = 0;
}
