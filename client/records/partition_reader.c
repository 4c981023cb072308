/* One Fetch response at a time, without a session and without waiting for new records. */
#include "client/records/partition_reader.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "client/util/text.h"

enum { LAST_FETCH_WITH_NAMES = 12 };
enum { MAX_READERS = 256, DEFAULT_BUDGET_BYTES = 64 * 1024 * 1024, CODEC_BYTES = 512 * 1024 };

void partition_reader_init(struct partition_reader *reader, struct client *client,
                           int32_t max_bytes)
{
    assert(max_bytes > 0);
    *reader = (struct partition_reader){client, max_bytes};
    array_arena_init(&reader->arena);
}

void partition_reader_free(struct partition_reader *reader)
{
    arena_free(&reader->arena);
    record_cursor_free(&reader->fetched.cursor);
}

/* A throttled Fetch returns no partitions (KIP-219), and the broker delays the next request. */
static bool call_past_throttling(struct client *client, const struct call *call)
{
    const struct fetch_response *response = call->response;
    struct retry retry = client_retry_start(client);
    do {
        arena_free(call->arena);
        if (!client_call(client, call) || !client_check(client, response->error_code, VIEW_NULL)) {
            return false;
        }
        if (response->responses_count > 0 || response->throttle_time_ms == 0) {
            return true;
        }
        client_check(client, KAFKA_THROTTLING_QUOTA_EXCEEDED, VIEW_NULL);
    } while (client_backoff(client, &retry));
    return false;
}

static enum status fetch(struct partition_reader *reader, const char *topic, int32_t partition,
                         int64_t offset)
{
    struct fetch_request_fetch_partition wanted = fetch_request_fetch_partition_default;
    wanted.partition = partition;
    wanted.fetch_offset = offset;
    wanted.partition_max_bytes = reader->max_bytes;
    struct fetch_request_fetch_topic of_topic = {
        .topic = view_text(topic), .partitions = &wanted, .partitions_count = 1};
    struct fetch_request request = fetch_request_default;
    request.topics = &of_topic;
    request.topics_count = 1;
    request.isolation_level = (int8_t)reader->reads_committed;
    struct fetch_response response;
    const struct call call = {TO_LEADER(topic, partition),
                              {API_FETCH, &request, 0, LAST_FETCH_WITH_NAMES},
                              &response,
                              &reader->arena};
    reader->topic = NULL;
    if (!call_past_throttling(reader->client, &call)) {
        return STATUS_IO;
    }
    if (response.responses_count != 1 || response.responses->partitions_count != 1) {
        failure_set(client_last_failure(reader->client), FAILURE_PROTOCOL,
                    "The response has no result for %s-%d.", topic, partition);
        return STATUS_IO;
    }
    struct fetch_response_partition_data *data = response.responses->partitions;
    if (!client_check(reader->client, data->error_code, VIEW_NULL)) {
        return data->error_code == KAFKA_OFFSET_OUT_OF_RANGE ? STATUS_NOT_FOUND : STATUS_IO;
    }
    reader->topic = text_of(&reader->arena, view_text(topic));
    reader->partition = partition;
    fetched_start(&reader->fetched, data, reader->reads_committed);
    return STATUS_OK;
}

static bool is_at(const struct partition_reader *reader, const char *topic, int32_t partition)
{
    return reader->topic != NULL && reader->partition == partition &&
           strcmp(reader->topic, topic) == 0;
}

enum status partition_reader_read(struct partition_reader *reader, const char *topic,
                                  int32_t partition, int64_t offset, struct record *record)
{
    assert(offset >= 0 && topic != reader->topic);
    bool has_response = is_at(reader, topic, partition) && reader->position <= offset;
    for (;; has_response = false) {
        enum status status = has_response ? STATUS_OK : fetch(reader, topic, partition, offset);
        if (status != STATUS_OK) {
            return status;
        }
        reader->position = offset;
        status = fetched_next(&reader->fetched, &reader->position, INT64_MAX, record);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            failure_set(client_last_failure(reader->client), FAILURE_PROTOCOL,
                        "The record batch at offset %" PRId64 " of %s-%d cannot be read: %s.",
                        reader->position, topic, partition, status_text(status));
            reader->topic = NULL;
        }
        if (status != STATUS_NOT_FOUND || (!has_response && reader->position == offset)) {
            return status;
        }
        offset = reader->position; /* behind control batches, or the response was used up */
    }
}

static size_t memory_of(const struct partition_reader *reader)
{
    const struct record_cursor *cursor = &reader->fetched.cursor;
    return reader->arena.used_bytes + cursor->plain.capacity + cursor->decompressor.block.capacity +
           (cursor->plain.capacity > 0 ? CODEC_BYTES + cursor->decompressor.window_bytes : 0);
}

/* Keeps the first readers, as far as they fit the budget and the count. Returns their number. */
static size_t keep_readers(struct partition_readers *readers, size_t budget_bytes, size_t max_count)
{
    struct partition_reader **all = (void *)readers->readers.data;
    size_t kept = 0;
    size_t bytes = 0;
    for (size_t i = 0; i < readers->readers.length / sizeof(void *); i++) {
        bytes += memory_of(all[i]);
        if (bytes < budget_bytes && kept < max_count && all[i]->topic != NULL) {
            all[kept++] = all[i];
        } else {
            partition_reader_free(all[i]);
            free(all[i]);
        }
    }
    readers->readers.length = kept * sizeof(void *);
    return kept;
}

void partition_readers_free(struct partition_readers *readers)
{
    keep_readers(readers, 0, 0);
    buffer_free(&readers->readers);
}

/* The partition's reader does not count against the budget, and becomes the last one. */
enum status partition_readers_read(struct partition_readers *readers, const char *topic,
                                   int32_t partition, int64_t offset, struct record *record)
{
    struct partition_reader **all = (void *)readers->readers.data;
    size_t count = readers->readers.length / sizeof(void *);
    struct partition_reader *reader = NULL;
    for (size_t i = 0; i < count; i++) {
        if (is_at(all[i], topic, partition)) {
            reader = all[i];
            memmove((void *)&all[i], (void *)&all[i + 1], (count - i - 1) * sizeof(void *));
            readers->readers.length -= sizeof(void *);
            break;
        }
    }
    keep_readers(readers,
                 readers->max_record_bytes > 0 ? readers->max_record_bytes / 4
                                               : DEFAULT_BUDGET_BYTES,
                 MAX_READERS);
    if (reader == NULL) {
        reader = memory_new(sizeof *reader);
        partition_reader_init(reader, readers->client, readers->max_bytes);
        fetched_limit(&reader->fetched, readers->max_record_bytes);
    }
    buffer_append(&readers->readers, (const void *)&reader, sizeof(void *));
    return partition_reader_read(reader, topic, partition, offset, record);
}
