/* The layout is in docs/internals/formats.md. */
#include "broker/replica/delay/multi_entry.h"

#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "protocol/records.h"

enum { CHANGE_HEAD_BYTES = 6, SHARED_FROM_BYTES = 4096 };

/* With a null `at`, only measures. Returns the bytes of the change. */
static size_t put_change(uint8_t *at, const struct multi_change *change)
{
    assert(change->role < LOG_ROLES && change->body.length <= UINT32_MAX);
    if (at != NULL) {
        at[0] = (uint8_t)change->role;
        at[1] = (uint8_t)change->kind;
        store_be32(at + 2, (uint32_t)change->body.length);
        memcpy(at + CHANGE_HEAD_BYTES, change->body.data, change->body.length);
    }
    return CHANGE_HEAD_BYTES + change->body.length;
}

/* Writes the changes of one log at payload + length, unless `payload` is null. Returns the new
 * length. */
static size_t put_log(uint8_t *payload, size_t length, const struct multi_entry *entry,
                      const struct partition *log, int64_t *next_offset)
{
    struct multi_change change = {.role = log_role_of(log->number), .kind = PAYLOAD_BATCH};
    struct view batches = entry->batches[change.role];
    struct batch_header header;
    *next_offset = log->next_offset;
    while (batch_next(&batches, &change.body, &header) == STATUS_OK) {
        uint8_t *at = payload == NULL ? NULL : payload + length;
        length += put_change(at, &change);
        if (at != NULL) {
            batch_set_offset_and_epoch(at + CHANGE_HEAD_BYTES, *next_offset, partition_epoch(log));
        }
        *next_offset += (int64_t)header.last_offset_delta + 1;
    }
    assert(batches.length == 0);
    if (entry->start_offsets[change.role] > 0) {
        uint8_t offset[sizeof(uint64_t)];
        store_be64(offset, (uint64_t)entry->start_offsets[change.role]);
        change.kind = PAYLOAD_LOG_START;
        change.body = (struct view){offset, sizeof offset};
        length += put_change(payload == NULL ? NULL : payload + length, &change);
    }
    return length;
}

static size_t put_logs(uint8_t *payload, const struct multi_entry *entry,
                       const struct delay_store *store, int64_t next_offsets[LOG_ROLES])
{
    size_t length = GROUP_PAYLOAD_PREFIX;
    for (int role = 0; role < LOG_ROLES; role++) {
        length = put_log(payload, length, entry, store->logs[role], &next_offsets[role]);
    }
    return length;
}

enum raft_result multi_entry_propose(struct partition *partition, const struct multi_entry *entry,
                                     struct proposal *proposal)
{
    assert(partition->delay != NULL);
    struct delay_store *store = partition->delay;
    int64_t next_offsets[LOG_ROLES];
    size_t length = put_logs(NULL, entry, store, next_offsets);
    assert(length > GROUP_PAYLOAD_PREFIX && store->logs[LOG_RECORDS] == partition);
    struct block *block = block_new(length);
    store_be32(block->bytes, (uint32_t)partition->number | (uint32_t)PAYLOAD_MULTI << 24);
    put_logs(block->bytes, entry, store, next_offsets);
    enum raft_result result = group_propose(partition->group, slice_of(block, 0, length), proposal);
    block_unref(block);
    for (int role = 0; role < LOG_ROLES && result == RAFT_OK; role++) {
        store->logs[role]->next_offset = next_offsets[role];
    }
    return result;
}

enum status multi_entry_next(struct view *body, struct multi_change *change)
{
    if (body->length < CHANGE_HEAD_BYTES) {
        return body->length == 0 ? STATUS_NOT_FOUND : STATUS_CORRUPT;
    }
    const uint8_t *head = body->data;
    size_t length = load_be32(head + 2);
    if (head[0] >= LOG_ROLES || head[1] > PAYLOAD_LOG_START ||
        length > body->length - CHANGE_HEAD_BYTES) {
        return STATUS_CORRUPT;
    }
    *change = (struct multi_change){(enum log_role)head[0], (enum payload_kind)head[1],
                                    view_slice(*body, CHANGE_HEAD_BYTES, length)};
    length += CHANGE_HEAD_BYTES;
    *body = view_slice(*body, length, body->length - length);
    return STATUS_OK;
}

/* A log's tail keeps a reference to the block of a large batch but counts only the batch, so a
 * batch that is a small part of its entry gets a block of its own. */
static enum status apply_change(struct partition *log, const struct multi_change *change,
                                struct slice entry, int64_t now_ms)
{
    assert(change->kind != PAYLOAD_MULTI);
    struct view body = change->body;
    if (body.length < SHARED_FROM_BYTES || body.length > entry.length / 4 * 3) {
        struct slice shared = {entry.block, body.data, body.length};
        return partition_apply(log, change->kind, shared, now_ms);
    }
    struct block *copy = block_copy(body);
    enum status status = partition_apply(log, change->kind, slice_of(copy, 0, body.length), now_ms);
    block_unref(copy);
    return status;
}

enum status multi_entry_apply(struct partition *partition, struct slice body, int64_t now_ms)
{
    assert(log_role_of(partition->number) == LOG_RECORDS);
    struct view rest = slice_view(body);
    struct multi_change change;
    enum status status = delay_store_create(partition);
    while (status == STATUS_OK && rest.length > 0) {
        status = multi_entry_next(&rest, &change);
        if (status == STATUS_OK) {
            status = apply_change(partition->delay->logs[change.role], &change, body, now_ms);
        }
    }
    if (status == STATUS_OK) {
        delay_leader_wake(partition->delay);
    }
    return status;
}

struct view payload_batch(struct view payload, enum log_role role)
{
    if (payload.length <= GROUP_PAYLOAD_PREFIX) {
        return VIEW_EMPTY;
    }
    struct view body =
        view_slice(payload, GROUP_PAYLOAD_PREFIX, payload.length - GROUP_PAYLOAD_PREFIX);
    if (payload.data[0] == PAYLOAD_TIER) {
        return role == LOG_TIERS ? body : VIEW_EMPTY;
    }
    if (payload.data[0] != PAYLOAD_MULTI) {
        bool is_batch = payload.data[0] == PAYLOAD_BATCH || payload.data[0] == PAYLOAD_GAP_BATCH;
        return is_batch && role == LOG_RECORDS ? body : VIEW_EMPTY;
    }
    struct multi_change change;
    while (multi_entry_next(&body, &change) == STATUS_OK) {
        if (change.role == role && change.kind == PAYLOAD_BATCH) {
            return change.body;
        }
    }
    return VIEW_EMPTY;
}
