/* The journal's replay, sorted by group. Failures show as damage flags; the group then opens
 * offline and says so. */
#include "broker/replica/recovery/boot.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/metadata/partition_label.h"
#include "broker/replica/bypass/run_record.h"
#include "storage/kept_records.h"

static struct journal_boot *part_of(struct boot *boot, uint64_t group)
{
    struct journal_boot *part = boot_find(boot, group);
    if (part == NULL) {
        part = memory_new_zero(1, sizeof *part);
        part->group = group;
        part->voted_for = RAFT_NO_NODE;
        part->damaged = boot->all_damaged;
        HASH_ADD(hh, boot->groups, group, sizeof part->group, part);
    }
    return part;
}

static void keep(struct journal_boot *part, const struct journal_record *record)
{
    if (part->count == part->capacity) {
        part->capacity = part->capacity == 0 ? 8 : part->capacity * 2;
        part->records = memory_resize(part->records, part->capacity, sizeof *part->records);
    }
    assert(part->count < part->capacity);
    part->records[part->count++] = *record;
    if (record->payload.block != NULL) {
        block_ref(record->payload.block);
    }
}

void boot_add(struct journal_boot *part, const struct journal_record *record)
{
    keep(part, record);
}

/* Drops what a checkpoint covers. */
void boot_raise_mark(struct journal_boot *part, uint64_t mark)
{
    if (mark <= part->mark) {
        return;
    }
    assert(mark > part->mark);
    part->mark = mark;
    size_t kept = 0;
    for (size_t i = 0; i < part->count; i++) {
        struct journal_record *record = &part->records[i];
        if (record->index > mark) {
            part->records[kept++] = *record;
        } else {
            block_unref(record->payload.block);
        }
    }
    part->count = kept;
}

/* Copies stand at the end until the record comes that makes them count: here they begin. */
static size_t copies_at(const struct journal_boot *part)
{
    size_t at = part->count;
    while (at > 0 && part->records[at - 1].kind == JOURNAL_COPY) {
        at--;
    }
    return at;
}

/* A crash cut them off; what was copied stands before them. */
static void drop_copies(struct journal_boot *part)
{
    size_t at = copies_at(part);
    while (part->count > at) {
        block_unref(part->records[--part->count].payload.block);
    }
}

static void apply_copied(struct journal_boot *part)
{
    size_t at = copies_at(part);
    for (size_t i = 0; i < part->count; i++) {
        if (i < at) {
            block_unref(part->records[i].payload.block);
        } else {
            part->records[i - at] = part->records[i];
            part->records[i - at].kind = JOURNAL_ENTRY;
        }
    }
    part->count -= at;
}

/* Copies go on behind one another; anything else, or an index that was there, begins anew. */
static void apply_entry(struct journal_boot *part, const struct journal_record *record)
{
    bool goes_on = record->kind == JOURNAL_COPY && part->count > 0 &&
                   record->index > part->records[part->count - 1].index;
    if (!goes_on) {
        drop_copies(part);
    }
    if (record->index > part->mark) {
        keep(part, record);
    }
}

static void apply_seal(struct journal_boot *part)
{
    for (size_t i = part->count; i > 0 && part->records[i - 1].tag != RUN_TAG_SEALED; i--) {
        if (run_record_is_list(&part->records[i - 1])) {
            part->records[i - 1].tag = RUN_TAG_SEALED;
        }
    }
}

/* Each entry gets a record of its own, because marks and truncations may split the list. */
static void apply_references(struct journal_boot *part, const struct journal_record *record)
{
    size_t count;
    if (!run_record_count(record, &count)) {
        part->damaged = true;
        return;
    }
    if (count == 0) {
        apply_seal(part);
    }
    for (size_t i = 0; i < count; i++) {
        const struct journal_record entry = run_record_entry(record, i);
        apply_entry(part, &entry);
    }
}

/* Void from here on: the journal may have forgotten the file of the first of these, so that what is
 * left of them does not follow on anything. The record itself stays, to show what was there. */
static void apply_truncation(struct journal_boot *part, const struct journal_record *truncation)
{
    size_t kept = 0;
    for (size_t i = 0; i < part->count; i++) {
        struct journal_record *record = &part->records[i];
        if (record->kind != JOURNAL_ENTRY || record->index < truncation->index) {
            part->records[kept++] = *record;
        } else {
            block_unref(record->payload.block);
        }
    }
    part->count = kept;
    keep(part, truncation);
}

static void release_records(struct journal_boot *part)
{
    for (size_t i = 0; i < part->count; i++) {
        block_unref(part->records[i].payload.block);
    }
    free(part->records);
    buffer_free(&part->places);
    part->records = NULL;
    part->count = 0;
    part->capacity = 0;
}

static void release(struct journal_boot *part)
{
    const struct journal_record *cached = (const void *)part->cached.data;
    for (size_t i = 0; i < part->cached.length / sizeof *cached; i++) {
        block_unref(cached[i].payload.block);
    }
    buffer_free(&part->cached);
    release_records(part);
}

void boot_release(struct journal_boot *part)
{
    if (part == NULL) {
        return;
    }
    release(part);
    if (part->is_captured) {
        free(part);
    }
}

void boot_forget(struct boot *boot, uint64_t group)
{
    struct journal_boot *part = boot_find(boot, group);
    if (part != NULL) {
        release(part);
        HASH_DEL(boot->groups, part);
        free(part);
    }
}

static void apply_vote(struct journal_boot *part, const struct journal_record *record)
{
    if (record->term >= part->vote_term) {
        part->vote_term = record->term;
        part->voted_for = record->voted_for;
        part->loss = record->tag & ((1u << BOOT_TURN_SHIFT) - 1);
        part->turn = record->tag >> BOOT_TURN_SHIFT;
        part->catch_up_to = record->index;
        part->is_checkpointed = record->entry_kind == JOURNAL_VOTE_CHECKPOINTED;
        part->cache_token = part->loss == BOOT_CACHES ? record->index : 0;
        part->loss = part->loss == BOOT_CACHES ? BOOT_NOTHING_LOST : part->loss;
    }
}

struct journal_boot *boot_capture(const struct raft *raft, struct journal_record vote,
                                  uint64_t mark)
{
    struct journal_boot *part = memory_new(sizeof *part);
    assert(raft_start_index(raft) <= mark);
    *part = (struct journal_boot){
        .group = vote.group, .mark = mark, .is_complete = true, .is_captured = true};
    vote.term = raft_term(raft);
    vote.voted_for = raft_voted_for(raft);
    apply_vote(part, &vote);
    for (uint64_t index = mark + 1; index <= raft_last_index(raft); index++) {
        const struct raft_entry *entry = raft_entry_at(raft, index);
        keep(part, &(struct journal_record){.kind = JOURNAL_ENTRY,
                                            .entry_kind = entry->kind,
                                            .group = vote.group,
                                            .term = entry->term,
                                            .index = index,
                                            .payload = entry->payload});
    }
    return part;
}

void boot_replay(void *context, const struct journal_record *record)
{
    struct boot *boot = context;
    struct journal_boot *part = part_of(boot, record->group);
    assert(record->kind >= JOURNAL_ENTRY && record->kind <= JOURNAL_KIND_LAST);
    switch (record->kind) {
    case JOURNAL_ENTRY:
    case JOURNAL_COPY:
        if (run_record_is_list(record)) {
            apply_references(part, record);
        } else {
            apply_entry(part, record);
        }
        break;
    case JOURNAL_COPIED:
        apply_copied(part);
        break;
    case JOURNAL_TRUNCATE:
        drop_copies(part);
        apply_truncation(part, record);
        break;
    case JOURNAL_VOTE:
        apply_vote(part, record);
        break;
    case JOURNAL_MARK:
        boot_raise_mark(part, record->index);
        break;
    case JOURNAL_FORGET:
        boot_forget(boot, record->group);
        break;
    case JOURNAL_ANEW:
        boot_forget(boot, record->group);
        part = part_of(boot, record->group);
        part->damaged = false; /* whatever was lost before this record is void */
        apply_vote(part, record);
        break;
    }
}

void boot_replayed(struct boot *boot)
{
    for (struct journal_boot *part = boot->groups; part != NULL; part = part->hh.next) {
        drop_copies(part);
    }
}

void boot_damage(void *context, const struct journal_damage *damage)
{
    struct boot *boot = context;
    log_error("journal", "Journal file %s is corrupt at position %" PRIu64 " (%" PRIu64 " bytes "
              "lost), which takes %s offline. Replicas on other nodes repair it; without any, "
              "restore the file from a backup.", damage->file,
              damage->position, damage->length_bytes,
              damage->group_known ? partition_label(NULL, damage->group).text : "all partitions");
    if (damage->group_known) {
        part_of(boot, damage->group)->damaged = true;
        return;
    }
    boot->all_damaged = true;
    for (struct journal_boot *part = boot->groups; part != NULL; part = part->hh.next) {
        part->damaged = true;
    }
}

static void take_kept(struct journal_boot *part, struct kept_records *kept)
{
    assert(kept->group == part->group && kept->turn >= part->turn);
    release_records(part);
    part->records = kept->records;
    part->count = kept->count;
    part->capacity = kept->count;
    part->mark = kept->mark;
    part->turn = kept->turn;
    part->damaged = part->damaged || kept->damaged;
    part->is_kept = true;
}

enum status boot_read_kept(struct journal_boot *part, const char *groups_path)
{
    struct kept_records kept;
    if (part->is_kept) {
        return STATUS_OK; /* the group is opened again */
    }
    enum status status = kept_records_read(groups_path, part->group, &kept);
    if (status == STATUS_OK && kept.turn >= part->turn) {
        take_kept(part, &kept);
    } else if (status == STATUS_OK) {
        kept_records_free(&kept); /* the journal has them back */
        status = kept_records_remove(groups_path, part->group);
    } else if (status == STATUS_NOT_FOUND) {
        part->damaged = part->damaged || part->mark == BOOT_ALL_KEPT;
        status = STATUS_OK;
    } else if (status == STATUS_CORRUPT || status == STATUS_UNSUPPORTED) {
        part->damaged = true;
        status = STATUS_OK;
    }
    part->is_complete = part->is_complete || status == STATUS_OK;
    return status;
}

struct journal_boot *boot_find(const struct boot *boot, uint64_t group)
{
    struct journal_boot *part = NULL;
    HASH_FIND(hh, boot->groups, &group, sizeof group, part);
    return part;
}

bool boot_lacks_entries(const struct journal_boot *part)
{
    uint64_t last = 0;
    bool lacks = part != NULL && (part->mark > 0 || (part->is_checkpointed && part->count == 0));
    for (size_t i = 0; part != NULL && i < part->count && !lacks; i++) {
        const struct journal_record *record = &part->records[i];
        assert(record->kind == JOURNAL_ENTRY || record->kind == JOURNAL_TRUNCATE);
        if (record->kind == JOURNAL_ENTRY) {
            lacks = record->index > last + 1;
            last = record->index;
        } else {
            lacks = record->index > last + 1;
            last = record->index == 0 ? 0 : record->index - 1;
        }
    }
    return lacks;
}

bool boot_is_whole(const struct journal_boot *part)
{
    return part != NULL && !part->damaged && part->count > 0 && !boot_lacks_entries(part);
}

void boot_start_window(const struct journal_boot *part, const struct checkpoint *checkpoint,
                       struct raft_config *config)
{
    assert(config != NULL && checkpoint != NULL);
    config->start_index = checkpoint->index;
    config->start_term = checkpoint->term;
    if (part == NULL || part->mark <= checkpoint->index) {
        return;
    }
    config->start_index = part->mark;
    config->start_term = part->vote_term > 0 ? part->vote_term : 1; /* it may have no vote */
    for (size_t i = 0; i < part->count; i++) {
        const struct journal_record *record = &part->records[i];
        if (record->kind == JOURNAL_ENTRY && record->term < config->start_term) {
            config->start_term = record->term;
        }
    }
}

enum status boot_restore(const struct journal_boot *part, struct raft *raft)
{
    assert(!part->damaged);
    raft_restore_vote(raft, part->vote_term, part->voted_for);
    size_t left_out = planted(PLANT_REPLAY_LACKS_LAST) ? 1 : 0;
    for (size_t i = 0; i + left_out < part->count; i++) {
        const struct journal_record *record = &part->records[i];
        if (record->kind == JOURNAL_TRUNCATE) {
            raft_restore_truncate(raft, record->index);
            continue;
        }
        struct raft_entry entry = {record->index, record->term, record->entry_kind,
                                   record->payload};
        enum status status = raft_restore_entry(raft, &entry);
        if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

void boot_free(struct boot *boot)
{
    struct journal_boot *part;
    struct journal_boot *next;
    HASH_ITER(hh, boot->groups, part, next) {
        HASH_DEL(boot->groups, part);
        release(part);
        free(part);
    }
}
