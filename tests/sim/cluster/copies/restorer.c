/* Requests restores on the active controller. The linker wraps metadata_restore_topic, which shows
 * the backup that the controller chose. Only the cut's offsets are taken from that backup. */
#include "tests/sim/cluster/copies/restorer.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "features/backup/backups.h"
#include "features/backup/metadata_copy.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/core/topic_logs.h"
#include "protocol/control.h"
#include "protocol/records.h"
#include "storage/remote/partition_manifest.h"
#include "tests/sim/cluster/checks/check_records.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/compaction/keyed_writer.h"
#include "tests/sim/cluster/copies/importer.h"
#include "tests/sim/cluster/delay/delay_model.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/remote/sim_store.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

#define RETIRED_PRODUCER ((int64_t)1 << 62)

enum { PACE_MS = 5000, MAX_RESTORES = 2, MAX_REQUESTS = 32, MAX_PARTITIONS = 12, NAME_BYTES = 32 };
enum { PLACE = LEDGER_FIRST_PLACE - 5, REASSIGN_MS = 200 };

struct cut {
    int64_t start_offset;
    int64_t end_offset;
};

struct restore {
    char name[NAME_BYTES];
    struct uuid source_id;
    bool has_delays; /* their delivery continues the logs after the cut */
    struct cut cuts[MAX_PARTITIONS][MANIFEST_LOGS];
};

static struct restore restores[MAX_REQUESTS];
static int restore_count;
static int request_count;
static struct caller caller;

static void read_cuts(const struct restore_source *source, int32_t partition, struct cut *cuts)
{
    const struct object_name name = object_name("%s%d/" LAYOUT_BACKUPS "%s", source->folder.text,
                                                partition, source->backup.text);
    const struct sim_object *object = sim_store_find(name.text);
    struct partition_manifest manifest = {0};
    world_require(object != NULL && partition_manifest_decode(buffer_view(&object->bytes),
                                                              &manifest) == STATUS_OK,
                  "a restore starts without %s", name.text);
    for (int i = 0; i < MANIFEST_LOGS; i++) {
        cuts[i] = (struct cut){manifest.logs[i].start_offset, manifest.logs[i].end_offset};
    }
    partition_manifest_free(&manifest);
}

static void reassign(void *context, uint64_t tag)
{
    const struct restore *restore = context;
    (void)tag;
    if (!clients_are_stopping() && !caller_waits(&caller) && world_chance(2)) {
        mover_reassign(&caller, restore->name, NULL);
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
struct view __real_metadata_restore_topic(struct command *command,
                                          const struct backup_metadata_topic *topic,
                                          struct view name, const struct restore_source *source);
struct view __wrap_metadata_restore_topic(struct command *command,
                                          const struct backup_metadata_topic *topic,
                                          struct view name, const struct restore_source *source);
/* NOLINTEND(bugprone-reserved-identifier) */

struct view __wrap_metadata_restore_topic(struct command *command,
                                          const struct backup_metadata_topic *topic,
                                          struct view name, const struct restore_source *source)
{
    assert(restore_count < MAX_REQUESTS && topic->partition_count <= MAX_PARTITIONS);
    struct restore *restore = &restores[restore_count++];
    *restore = (struct restore){.source_id = topic->topic_id,
                                .has_delays = view_is(topic->name, DELAY_TOPIC)};
    snprintf(restore->name, sizeof restore->name, "%.*s", VIEW_PRINT(name));
    for (int32_t i = 0; i < topic->partition_count; i++) {
        read_cuts(source, i, restore->cuts[i]);
    }
    world_say("%.*s is restored as %s from %s", VIEW_PRINT(topic->name), restore->name,
              source->backup.text);
    world_after(world_random(REASSIGN_MS) * MS_NS, reassign, restore, 0);
    return __real_metadata_restore_topic(command, topic, name, source);
}

static void request_on(struct broker *broker)
{
    static const char *const topics[] = {WORK_TOPIC, DELAY_TOPIC, IMPORT_TOPIC, LEDGER_TOPIC,
                                         KEYED_TOPIC};
    char name[NAME_BYTES];
    snprintf(name, sizeof name, "restored%d", ++request_count);
    const struct start_backup_operation_request request = {
        .id.bytes = {(uint8_t)request_count},
        .operation = VIEW_LITERAL("restore"),
        .backup = VIEW_EMPTY,
        .topic = view_text(topics[world_random(sizeof topics / sizeof *topics)]),
        .new_name = view_text(name)};
    if (metadata_topic(broker->shards[0].metadata, request.topic) != NULL) {
        node_enter_place(broker->node_id);
        backups_start(broker, &request);
        node_leave_place(broker->node_id);
    }
}

static void next(void *context, uint64_t tag)
{
    if (clients_are_stopping() || restore_count >= MAX_RESTORES) {
        return;
    }
    for (int i = 0; i < cluster.count && request_count < MAX_REQUESTS; i++) {
        struct broker *broker = cluster.nodes[i].broker;
        if (broker != NULL && !cluster.nodes[i].is_paused && !broker->stopping &&
            backups_is_controller(broker)) {
            request_on(broker);
        }
    }
    world_after(world_random(PACE_MS) * MS_NS, next, context, tag);
}

void restorer_start(void)
{
    restore_count = request_count = 0;
    if (sim_store.is_enabled) {
        caller_start(&caller, PLACE, NULL);
        world_after((PACE_MS + world_random(PACE_MS)) * MS_NS, next, NULL, 0);
    }
}

bool restorer_is_done(void)
{
    for (int n = 0; n < cluster.count; n++) {
        const struct broker *broker = cluster.nodes[n].broker;
        for (int i = 0; broker != NULL && i < restore_count; i++) {
            const struct topic_image *topic =
                metadata_topic(broker->shards[0].metadata, view_text(restores[i].name));
            if (topic != NULL && topic_image_settings(topic)->is_restoring) {
                world_say("node %d: %s is not restored yet", broker->node_id, restores[i].name);
                return false;
            }
        }
    }
    return true;
}

static void expect_source(struct log_oracle *expected, struct view source, struct cut cut)
{
    struct view batch;
    struct batch_header header;
    while (batch_next(&source, &batch, &header) == STATUS_OK &&
           header.base_offset < cut.end_offset) {
        size_t position = expected->batches.length;
        if (batch_last_offset(&header) >= cut.start_offset) {
            log_oracle_add(expected, batch);
            header.producer_id |= RETIRED_PRODUCER; /* -1 stays */
            batch_seal(expected->batches.data + position, batch.length, &header);
        }
    }
    expected->end_offset = cut.end_offset;
}

static void check_log(const struct restore *restore, const struct partition *partition)
{
    int32_t number = partition->number;
    struct cut cut = restore->cuts[log_owner_of(number)][log_role_of(number)];
    struct view copy = buffer_view(&committed_log(topic_log_id(partition->group), number)->batches);
    struct log_oracle expected = {0};
    struct view batch;
    expect_source(&expected, buffer_view(&committed_log(restore->source_id, number)->batches), cut);
    struct view wanted = buffer_view(&expected.batches);
    while (wanted.length > 0 && !partition->group->log_settings.compact) {
        struct view original = take_batch_from(&wanted, 0);
        struct view restored = take_batch_from(&copy, cut.start_offset);
        world_require(view_equal(original, restored),
                      "%s-%d has a batch at offset %" PRId64 " in place of its source's at %" PRId64
                      "; the cut is from %" PRId64 " to %" PRId64,
                      restore->name, number,
                      restored.length > 0 ? (int64_t)load_be64(restored.data) : -1,
                      (int64_t)load_be64(original.data), cut.start_offset, cut.end_offset);
    }
    while (!restore->has_delays && (batch = take_batch_from(&copy, cut.end_offset)).length > 0) {
        bool commits;
        int32_t epoch;
        world_require(batch_read_marker(batch, &commits, &epoch) == STATUS_OK && !commits,
                      "%s-%d has more than abort markers after the cut", restore->name, number);
        log_oracle_add(&expected, batch);
    }
    if (!restore->has_delays) {
        world_require(partition_start_offset(partition) == cut.start_offset &&
                          partition_log_last_stable(partition->log) == expected.end_offset,
                      "%s-%d on node %d lacks the stable offsets %" PRId64 " to %" PRId64,
                      restore->name, number, node_current()->id, cut.start_offset,
                      expected.end_offset);
        check_log_against(&expected, partition);
    }
    log_oracle_free(&expected);
}

static void check_replica(const struct partition *partition)
{
    for (int i = 0; i < restore_count && log_role_of(partition->number) != LOG_TIERS; i++) {
        if (strcmp(topic_log_name(partition->group), restores[i].name) == 0 &&
            !lost_records_in(restores[i].name) && !lost_records_in_id(restores[i].source_id)) {
            check_log(&restores[i], partition);
        }
    }
}

void restorer_check(void)
{
    each_replica_log(check_replica);
}
