/* Collects changes into batches, and holds back responses and markers until they are committed. */
#include <assert.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "broker/coordinator/transaction/machine.h"
#include "protocol/records.h"

/* Before each record in the buffer: the lengths of its key and value. */
enum { LENGTHS_BYTES = 8 };

static void append_batch(struct transaction_coordinator *coordinator)
{
    size_t count = coordinator->record_count;
    struct coordinator_record *records = memory_new_zero(count, sizeof *records);
    const uint8_t *at = coordinator->records.data;
    for (size_t i = 0; i < count; i++) {
        size_t key_bytes = load_be32(at);
        size_t value_bytes = load_be32(at + 4);
        at += LENGTHS_BYTES;
        records[i].key = (struct view){at, key_bytes};
        records[i].value =
            value_bytes == 0 ? VIEW_NULL : (struct view){at + key_bytes, value_bytes};
        at += key_bytes + value_bytes;
    }
    assert(count > 0 && at == coordinator->records.data + coordinator->records.length);
    struct coordinator_batch batch = {.id = ++coordinator->appended_id,
                                      .records = records,
                                      .count = count,
                                      .producer_id = -1,
                                      .producer_epoch = -1};
    coordinator->host.append(coordinator->host.owner, &batch);
    free(records);
    buffer_free(&coordinator->records);
    coordinator->record_count = 0;
    coordinator->batch_bytes = 0;
}

static void put_record(struct transaction_coordinator *coordinator, struct view id,
                       const struct transaction_value *value)
{
    assert(coordinator->is_loaded && !coordinator->is_unavailable);
    size_t most_bytes = id.length + TRANSACTION_RECORD_FIXED_BYTES +
                        COORDINATOR_RECORD_OVERHEAD_BYTES +
                        (value != NULL ? value->partitions.record_bytes : 0);
    if (coordinator->record_count > 0 &&
        BATCH_HEADER_BYTES + coordinator->batch_bytes + most_bytes >
            coordinator->host.max_batch_bytes(coordinator->host.owner)) {
        append_batch(coordinator);
    }
    struct buffer *out = &coordinator->records;
    size_t start = out->length;
    buffer_extend(out, LENGTHS_BYTES);
    transaction_key_write(out, id);
    size_t key_end = out->length;
    if (value != NULL) {
        transaction_value_write(out, value);
    }
    store_be32(out->data + start, (uint32_t)(key_end - start - LENGTHS_BYTES));
    store_be32(out->data + start + 4, (uint32_t)(out->length - key_end));
    assert(out->length - start - LENGTHS_BYTES + COORDINATOR_RECORD_OVERHEAD_BYTES <= most_bytes);
    coordinator->record_count++;
    coordinator->batch_bytes += most_bytes;
}

void changes_put(struct transaction_coordinator *coordinator, struct transaction *transaction)
{
    if (list_contains(&transaction->changed)) {
        list_remove(&transaction->changed);
        put_record(coordinator, transaction->id, &transaction->value);
    }
}

void changes_put_tombstone(struct transaction_coordinator *coordinator,
                           struct transaction *transaction)
{
    changes_put(coordinator, transaction);
    put_record(coordinator, transaction->id, NULL);
}

void changes_await(struct transaction_coordinator *coordinator, struct commit_wait *wait)
{
    list_push_back(&coordinator->unflushed, &wait->link);
}

static bool is_all_committed(const struct transaction_coordinator *coordinator)
{
    return list_is_empty(&coordinator->changed) && coordinator->record_count == 0 &&
           coordinator->committed_id == coordinator->appended_id;
}

void changes_respond(struct transaction_coordinator *coordinator,
                     struct transaction_request *request, enum kafka_error error)
{
    request->error = error;
    if (is_all_committed(coordinator)) {
        coordinator->host.respond(coordinator->host.owner, request);
    } else {
        changes_await(coordinator, &request->wait);
    }
}

static void release_waiting(struct transaction_coordinator *coordinator)
{
    struct list_link *link;
    while ((link = list_first(&coordinator->waiting)) != NULL) {
        struct commit_wait *wait = container_of(link, struct commit_wait, link);
        if (wait->batch_id > coordinator->committed_id) {
            return;
        }
        list_remove(link);
        if (wait->is_request) {
            coordinator->host.respond(coordinator->host.owner, request_of_link(link));
        } else {
            transaction_write_markers(coordinator, container_of(wait, struct transaction, wait));
        }
    }
}

static void append_changes(struct transaction_coordinator *coordinator)
{
    struct list_link *link;
    while ((link = list_first(&coordinator->changed)) != NULL) {
        changes_put(coordinator, container_of(link, struct transaction, changed));
    }
    if (coordinator->record_count > 0) {
        append_batch(coordinator);
    }
    while ((link = list_pop_front(&coordinator->unflushed)) != NULL) {
        container_of(link, struct commit_wait, link)->batch_id = coordinator->appended_id;
        list_push_back(&coordinator->waiting, link);
    }
}

void transaction_coordinator_flush(void *self)
{
    struct transaction_coordinator *coordinator = self;
    assert(coordinator->is_loaded);
    /* A wait may be for a batch that has committed meanwhile, and its release may change more. */
    do {
        append_changes(coordinator);
        release_waiting(coordinator);
    } while (!list_is_empty(&coordinator->changed) || !list_is_empty(&coordinator->unflushed));
}

void transaction_coordinator_committed(void *self, uint64_t batch_id, int64_t now_ms)
{
    struct transaction_coordinator *coordinator = self;
    assert(batch_id == coordinator->committed_id + 1 && batch_id <= coordinator->appended_id);
    coordinator->now_ms = now_ms;
    coordinator->committed_id = batch_id;
    release_waiting(coordinator);
}
