/* A producer without idempotence, with acks=1 or acks=all, that addresses topics by their ids. */
#include "tests/sim/cluster/topics/topic_writer.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/delay/multi_entry.h"
#include "messages/errors.h"
#include "messages/metadata.h"
#include "messages/produce.h"
#include "protocol/records.h"
#include "storage/log_content.h"
#include "tests/sim/cluster/caching/caching.h"
#include "tests/sim/cluster/checks/check_records.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/growing.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_file.h"

enum { METADATA_VERSION = 12, PRODUCE_VERSION = 13, TIMEOUT_MS = 300, PACE_MS = 100, KEYS = 4 };

struct value {
    struct uuid topic_id;
    uint64_t serial;
};

struct written {
    struct value value;
    int32_t partition;
    int64_t offset;
};

static struct caller caller;
static struct written in_flight;
static struct growing acknowledged = {.item_bytes = sizeof(struct written)};

static void next(void *context, uint64_t tag);

static void later(void)
{
    world_after(1000 + world_random((uint64_t)PACE_MS * MS_NS), next, NULL, 0);
}

static void produced(void *, const void *message)
{
    const struct produce_response *response = message;
    const struct produce_response_partition_produce_response *part =
        response != NULL ? &response->responses[0].partition_responses[0] : NULL;
    if (part != NULL && part->error_code == KAFKA_NONE) {
        in_flight.offset = part->base_offset;
        *(struct written *)growing_add(&acknowledged) = in_flight;
    } else if (part != NULL) {
        world_require(client_may_retry(part->error_code), "Produce by topic id: error %d",
                      part->error_code);
    }
    later();
}

static void produce(int leader)
{
    struct buffer bytes = {0};
    struct batch_builder builder;
    const uint8_t key = (uint8_t)world_random(KEYS);
    batch_builder_start(&builder);
    batch_builder_add(&builder, client_time_ms(), (struct view){&key, sizeof key},
                      (struct view){(const uint8_t *)&in_flight.value, sizeof in_flight.value},
                      NULL, 0);
    batch_builder_finish(&builder, 0, &bytes);
    struct produce_request_partition_produce_data part = {.index = in_flight.partition};
    part.records.bytes = buffer_view(&bytes);
    struct produce_request_topic_produce_data topic = {
        .topic_id = in_flight.value.topic_id, .partition_data = &part, .partition_data_count = 1};
    const struct produce_request request = {.transactional_id = VIEW_NULL,
                                            .acks = caching_is_enabled || world_chance(2) ? -1 : 1,
                                            .timeout_ms = TIMEOUT_MS,
                                            .topic_data = &topic,
                                            .topic_data_count = 1};
    caller_ask(&caller, leader, API_PRODUCE, PRODUCE_VERSION, &request, produced);
    buffer_free(&bytes);
}

static void described(void *, const void *message)
{
    const struct metadata_response *response = message;
    if (response == NULL || response->topics[0].partitions_count == 0) {
        later();
        return;
    }
    const struct metadata_response_metadata_response_topic *topic = &response->topics[0];
    const struct metadata_response_metadata_response_partition *partition =
        &topic->partitions[world_random((uint64_t)topic->partitions_count)];
    in_flight =
        (struct written){{topic->topic_id, in_flight.value.serial + 1}, partition->partition_index};
    if (node_find(partition->leader_id) != NULL) {
        produce(partition->leader_id);
    } else {
        later();
    }
}

static void next(void *, uint64_t)
{
    if (clients_are_stopping()) {
        return;
    }
    char name[ADMIN_NAME_BYTES];
    int admin = (int)world_random((uint64_t)chosen(CHOICE_ADMINS));
    int number = (int)world_random((uint64_t)chosen(CHOICE_TOPIC_NAMES));
    struct metadata_request_metadata_request_topic topic = {
        .name = admin_topic_name(admin, number, name)};
    const struct metadata_request request = {.topics = &topic, .topics_count = 1};
    caller_ask(&caller, client_any_node(), API_METADATA, METADATA_VERSION, &request, described);
}

void topic_writer_start(void)
{
    in_flight = (struct written){0};
    caller_start(&caller, LEDGER_FIRST_PLACE - 6, NULL);
    caller.timeout_ms = 2 * (uint64_t)TIMEOUT_MS;
    later();
}

static bool contains(struct view batch, const void *bytes, size_t length)
{
    return batch.length > 0 && memmem(batch.data, batch.length, bytes, length) != NULL;
}

/* A topic may be deleted before any replica has applied its last commit. */
void topic_writer_finish(void)
{
    const struct metadata_cache *metadata =
        cluster.nodes[cluster.count - 1].broker->shards[0].metadata;
    for (size_t i = 0; i < acknowledged.count; i++) {
        const struct written *one = growing_at(&acknowledged, i);
        struct view history =
            buffer_view(&committed_log(one->value.topic_id, one->partition)->batches);
        struct view batch = take_batch_from(&history, one->offset);
        bool is_deleted = metadata_topic_by_id(metadata, one->value.topic_id) == NULL;
        world_require(contains(batch, &one->value, sizeof one->value) ||
                          (batch.length == 0 && is_deleted) ||
                          lost_records_in_id(one->value.topic_id),
                      "the acknowledged record %" PRIu64 " is not at offset %" PRId64,
                      one->value.serial, one->offset);
    }
    growing_forget(&acknowledged);
}

/* A batch with flipped bits proves nothing. */
static void check_owner(const struct partition *partition)
{
    const struct partition_log *log = partition->log;
    const struct uuid id = topic_log_id(partition->group);
    char path[FILE_PATH_MAX];
    struct buffer file = {0};
    struct view batch;
    struct batch_header header;
    log_content_path(log, log->content->segments[0]->base_offset, LOG_FILE_LOG, path);
    sim_disk_peek(path, &file);
    struct view rest = buffer_view(&file);
    bool is_served = batch_next(&rest, &batch, &header) == STATUS_OK &&
                     batch_validate(batch, &header) == STATUS_OK && header.record_count > 0 &&
                     header.base_offset < partition_log_end(log);
    world_require(!is_served || contains(batch, &id, sizeof id),
                  "node %d opens %s, which has the records of a deleted topic", node_current()->id,
                  path);
    buffer_free(&file);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
enum status __real_topic_log_open(struct partition *partition, const struct checkpoint *checkpoint,
                                  const struct journal_boot *boot, bool comes_again,
                                  struct log_damage *damage);
enum status __wrap_topic_log_open(struct partition *partition, const struct checkpoint *checkpoint,
                                  const struct journal_boot *boot, bool comes_again,
                                  struct log_damage *damage);

enum status __wrap_topic_log_open(struct partition *partition, const struct checkpoint *checkpoint,
                                  const struct journal_boot *boot, bool comes_again,
                                  struct log_damage *damage)
{
    enum status status = __real_topic_log_open(partition, checkpoint, boot, comes_again, damage);
    if (status == STATUS_OK && log_role_of(partition->number) == LOG_RECORDS &&
        view_starts_with(view_text(topic_log_name(partition->group)),
                         VIEW_LITERAL(ADMIN_TOPIC_PREFIX)) &&
        partition_log_segment_count(partition->log) > 0) {
        check_owner(partition);
    }
    return status;
}
/* NOLINTEND(bugprone-reserved-identifier) */
