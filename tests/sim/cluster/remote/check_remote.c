/* The invariants of the remote store: an object stays while the committed tier log or a listed
 * backup needs it, local data stays until its upload is committed, and no complete backup tears a
 * transaction. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "features/backup/catalog.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/jobs/tiering/remote_leader.h"
#include "broker/replica/tiering/tier_log.h"
#include "broker/replica/core/topic_logs.h"
#include "protocol/control.h"
#include "protocol/records.h"
#include "storage/log_content.h"
#include "storage/remote/local_tier.h"
#include "storage/remote/partition_manifest.h"
#include "tests/sim/cluster/checks/check_records.h"
#include "tests/sim/cluster/delay/delay_model.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/remote/sim_store.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

enum { MAX_LISTS = 1024, MAX_PRODUCERS = 256 };

/* A partition's tier log, as far as any replica has applied it. */
static struct committed {
    struct uuid topic_id;
    int32_t partition;
    uint64_t group; /* set with the first record */
    int64_t next_record;
    struct segment_list list;
} lists[MAX_LISTS];
static int list_count;
static uint64_t last_backup_ns;

struct tally {
    int64_t offset;
    int64_t committed;
    struct open_transaction {
        int64_t producer_id;
        int64_t records;
    } open[MAX_PRODUCERS];
    int producer_count;
};

static struct committed *committed_of(struct log_identity identity)
{
    for (int i = 0; i < list_count; i++) {
        if (uuid_equal(lists[i].topic_id, identity.topic_id) &&
            lists[i].partition == identity.partition) {
            return &lists[i];
        }
    }
    world_require(list_count < MAX_LISTS, "too many tiered partitions");
    lists[list_count] = (struct committed){identity.topic_id, identity.partition};
    return &lists[list_count++];
}

static struct sim_object *require_object(const char *folder, const struct remote_segment *segment,
                                         const char *suffix)
{
    const struct object_name name = remote_segment_name(folder, segment, suffix);
    struct sim_object *object = sim_store_find(name.text);
    world_require(object != NULL, "%s is needed, but not in the store", name.text);
    return object;
}

/* An imported log has offsets without a batch. */
static bool has_batch_between(const struct committed *known, int64_t from, int64_t to)
{
    struct view history = buffer_view(&committed_log(known->topic_id, known->partition)->batches);
    struct batch_header header;
    return from < to && batch_read_header(take_batch_from(&history, from), &header) == STATUS_OK &&
           header.base_offset < to;
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
enum status __real_tier_log_appended(struct tier_log *tiers, struct view batch);
enum status __wrap_tier_log_appended(struct tier_log *tiers, struct view batch);
void __real_local_tier_trim(struct partition_log *log, struct segment_limit retention,
                            int64_t uploaded, int64_t now_ms);
void __wrap_local_tier_trim(struct partition_log *log, struct segment_limit retention,
                            int64_t uploaded, int64_t now_ms);
/* NOLINTEND(bugprone-reserved-identifier) */

/* Returns its offset. */
static int64_t decode_record(struct view batch, struct tier_record *decoded)
{
    struct batch_header header;
    struct record record;
    world_require(batch_read_header(batch, &header) == STATUS_OK, "a tier batch is corrupt");
    struct record_iterator records = record_iterator_start(
        &header, view_slice(batch, BATCH_HEADER_BYTES, batch.length - BATCH_HEADER_BYTES));
    world_require(record_next(&records, &record) == STATUS_OK &&
                      tier_record_decode(record.value, decoded) == STATUS_OK,
                  "a tier record is corrupt");
    return record.offset;
}

void check_remote_cut(const struct partition *tier_log)
{
    struct committed *known = committed_of(topic_log_identity(tier_log));
    struct view rest = buffer_view(&committed_log(known->topic_id, tier_log->number)->batches);
    segment_list_free(&known->list);
    for (known->next_record = 0; rest.length > 0; known->next_record++) {
        struct tier_record decoded;
        decode_record(take_batch_from(&rest, 0), &decoded);
        segment_list_apply(&known->list, &decoded, known->next_record);
    }
}

enum status __wrap_tier_log_appended(struct tier_log *tiers, struct view batch)
{
    struct committed *known = committed_of(tiers->owner->log->identity);
    struct tier_record decoded;
    known->group = tiers->owner->group->id;
    if (decode_record(batch, &decoded) == known->next_record) {
        int64_t end = known->list.count > 0 ? segment_list_end(&known->list, INT64_MAX)
                                            : known->list.start_offset;
        end = decoded.start_offset > end ? decoded.start_offset : end;
        world_require(decoded.type != TIER_ADD ||
                          !has_batch_between(known, end, decoded.segment.base_offset),
                      "%s-%d: the remote segments have a gap at offset %" PRId64,
                      topic_log_name(tiers->owner->group), known->partition, end);
        if (decoded.type == TIER_ADD && tiers->owner->group->shard->broker->remote->has_folder) {
            require_object(remote_folder_of(tiers->owner).text, &decoded.segment, "log");
            require_object(remote_folder_of(tiers->owner).text, &decoded.segment, "chunks");
        }
        segment_list_apply(&known->list, &decoded, known->next_record++);
    }
    return __real_tier_log_appended(tiers, batch);
}

void __wrap_local_tier_trim(struct partition_log *log, struct segment_limit retention,
                            int64_t uploaded, int64_t now_ms)
{
    const struct segment_list *list = &committed_of(log->identity)->list;
    int64_t start_before = log->start_offset;
    __real_local_tier_trim(log, retention, uploaded, now_ms);
    bool has_own_history =
        node_current()->needs_repair && lost_records_in_id(log->identity.topic_id);
    world_require(has_own_history || log->start_offset <= segment_list_end(list, INT64_MAX) ||
                      log->start_offset <= list->start_offset || log->start_offset == start_before,
                  "%s-%d: local data below offset %" PRId64 " is deleted before its upload",
                  log->identity.topic, log->identity.partition, log->start_offset);
}

/* By the metadata of any node that has seen the topic's creation. */
static bool is_deleted(const struct committed *known)
{
    bool is_gone = false;
    for (int i = 0; i < cluster.count && !is_gone; i++) {
        const struct broker *broker = cluster.nodes[i].broker;
        const struct metadata_log *log = broker != NULL ? broker->metadata : NULL;
        is_gone = log != NULL && log->image != NULL &&
                  image_next_group_id(log->image) > known->group &&
                  image_topic_by_id(log->image, known->topic_id) == NULL;
    }
    return is_gone;
}

static bool is_tiered(uint64_t id)
{
    for (int l = 0; l < list_count; l++) {
        for (size_t i = 0; i < lists[l].list.count; i++) {
            if (segment_list_at(&lists[l].list, i)->id == id && !is_deleted(&lists[l])) {
                return true;
            }
        }
    }
    return false;
}

static void count_batches(struct tally *tally, struct view batches, int64_t end_offset)
{
    struct view batch;
    struct batch_header header;
    while (batch_next(&batches, &batch, &header) == STATUS_OK && header.base_offset < end_offset) {
        struct open_transaction *open = tally->open;
        bool commits = false;
        int32_t epoch;
        if (header.base_offset < tally->offset) {
            continue;
        }
        world_require(header.base_offset == tally->offset, "a backup of the ledger has a gap");
        tally->offset = batch_last_offset(&header) + 1;
        while (open < tally->open + tally->producer_count &&
               open->producer_id != header.producer_id) {
            open++;
        }
        tally->producer_count += open == tally->open + tally->producer_count;
        world_require(tally->producer_count < MAX_PRODUCERS, "too many producers");
        bool ends = batch_has(&header, BATCH_CONTROL) &&
                    batch_read_marker(batch, &commits, &epoch) == STATUS_OK;
        tally->committed += commits ? open->records : 0;
        *open = (struct open_transaction){header.producer_id,
                                          ends ? 0 : open->records + header.record_count};
    }
}

/* Returns the committed records of a ledger partition in a complete backup, and else -1. */
static int64_t count_manifest(struct sim_object *object, int change, bool is_partial)
{
    struct partition_manifest manifest = {0};
    struct object_name folder = object->name;
    struct tally tally = {0};
    bool is_ledger = !is_partial && strstr(folder.text, "/" LEDGER_TOPIC "-") != NULL;
    *strstr(folder.text, LAYOUT_BACKUPS) = '\0';
    object->backups += change;
    world_require(partition_manifest_decode(buffer_view(&object->bytes), &manifest) == STATUS_OK,
                  "%s is corrupt", object->name.text);
    for (const struct manifest_log *log = manifest.logs; log < manifest.logs + MANIFEST_LOGS;
         log++) {
        world_require(is_partial || log->gaps.length == 0,
                      "%s has a gap, but its backup is complete", object->name.text);
        for (size_t i = 0; i < manifest_log_count(log); i++) {
            struct sim_object *batches =
                require_object(folder.text, manifest_log_at(log, i), "log");
            require_object(folder.text, manifest_log_at(log, i), "chunks")->backups += change;
            batches->backups += change;
            count_batches(&tally, buffer_view(&batches->bytes), is_ledger ? log->end_offset : 0);
        }
    }
    world_require(!is_ledger || tally.offset == manifest.logs->end_offset, "%s ends early",
                  object->name.text);
    partition_manifest_free(&manifest);
    return is_ledger ? tally.committed : -1;
}

/* Every transaction writes one record to each partition of the ledger. */
static void count_backup(const struct sim_object *summary, int change)
{
    struct backup_name name;
    int64_t committed = -1;
    int partitions = 0;
    if (!backup_name_of_object(strrchr(summary->name.text, '/') + 1, ".json", &name)) {
        return;
    }
    struct backup_summary parsed;
    world_require(backup_summary_parse(buffer_view(&summary->bytes), &parsed), "%s is corrupt",
                  summary->name.text);
    for (struct sim_object *at = sim_store.objects; at != NULL; at = at->hh.next) {
        bool belongs = strcmp(strrchr(at->name.text, '/') + 1, name.text) == 0 &&
                       (change > 0 || at->backups > 0);
        int64_t records = belongs ? count_manifest(at, change, parsed.is_partial) : -1;
        world_require(records < 0 || committed < 0 || records == committed || ledger_may_be_torn(),
                      "backup %s tears a transaction", name.text);
        committed = records >= 0 ? records : committed;
        partitions += records >= 0;
    }
    world_require(partitions == 0 || partitions == LEDGER_PARTITIONS, "backup %s lacks a partition",
                  name.text);
    bool counts = change > 0 && (!parsed.is_partial || lost_records_in_tiers());
    last_backup_ns = counts ? world.now_ns : last_backup_ns;
}

void check_remote_written(struct sim_object *object)
{
    count_backup(object, 1);
}

static bool is_segment(const struct sim_object *object, uint64_t *id)
{
    int64_t epoch;
    return strstr(object->name.text, ".unused-") == NULL &&
           remote_segment_parse_name(strrchr(object->name.text, '/') + 1, id, &epoch);
}

void check_remote_removing(struct sim_object *object)
{
    uint64_t id;
    world_require(object->backups == 0, "%s is removed, but a backup needs it", object->name.text);
    world_require(!is_segment(object, &id) || !is_tiered(id),
                  "%s is removed, but the tier log lists it", object->name.text);
    count_backup(object, -1);
}

/* A backup that is in doubt keeps its segments for a day. */
static bool is_in_doubt(uint64_t id)
{
    uint8_t bytes[sizeof id];
    store_be64(bytes, id);
    for (const struct sim_object *at = sim_store.objects; at != NULL; at = at->hh.next) {
        const char *topics = strstr(at->name.text, LAYOUT_TOPICS);
        const char *backup = strstr(at->name.text, LAYOUT_BACKUPS);
        if (topics != NULL && backup != NULL &&
            memmem(at->bytes.data, at->bytes.length, bytes, sizeof bytes) != NULL &&
            sim_store_find(
                object_name("%.*s%s.metadata", (int)(topics - at->name.text), at->name.text, backup)
                    .text) != NULL) {
            return true;
        }
    }
    return false;
}

/* A node whose clock is behind the start of a grace period keeps the segment until then. That is
 * the segment's own, or that of its deleted topic. Both markers end with the time. */
static bool awaits_a_slow_clock(const struct sim_object *object, uint64_t id)
{
    const char *name = object->name.text;
    const char *folder_end = strchr(strstr(name, LAYOUT_TOPICS) + strlen(LAYOUT_TOPICS), '/');
    const struct object_name unused = object_name("%016" PRIx64 "." LAYOUT_UNUSED, id);
    const struct object_name deleted =
        object_name("%.*s/" LAYOUT_DELETED, (int)(folder_end - name), name);
    int64_t marked_ms = 0;
    for (const struct sim_object *at = sim_store.objects; at != NULL; at = at->hh.next) {
        if (strstr(at->name.text, unused.text) != NULL ||
            strstr(at->name.text, deleted.text) != NULL) {
            int64_t time_ms = strtoll(strrchr(at->name.text, '-') + 1, NULL, 10);
            marked_ms = time_ms > marked_ms ? time_ms : marked_ms;
        }
    }
    for (int i = 0; i < cluster.count; i++) {
        if (delay_model_time_ms() + cluster.nodes[i].wall_ahead_ms < marked_ms) {
            return true;
        }
    }
    return false;
}

/* A partition that has started empty sweeps its folder only after its next upload. */
bool check_remote_is_settled(void)
{
    for (const struct sim_object *at = sim_store.objects; at != NULL; at = at->hh.next) {
        uint64_t id;
        if (at->written_ns < sim_store.healed_ns && at->backups == 0 && is_segment(at, &id) &&
            lost_records_count() == 0 && !is_tiered(id) && !is_in_doubt(id) &&
            !awaits_a_slow_clock(at, id)) {
            world_say("%s is a stray", at->name.text);
            return false;
        }
    }
    return !sim_store.is_enabled || last_backup_ns > sim_store.healed_ns;
}

void check_remote_end(void)
{
    while (list_count > 0) {
        segment_list_free(&lists[--list_count].list);
    }
    last_backup_ns = 0;
}
