/* A FIFO queue of fetches. Only its head has state in the converter: a partition, the position in
 * that partition's read, and the current batch. Each batch is copied and its checksum verified,
 * because the messages get new checksums that would hide corruption from the consumer. */
#include "broker/api/legacy/fetch_conversion.h"

#include <assert.h>
#include <event2/buffer.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/api/records/fetch_state.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/detail_counters.h"
#include "broker/request/request_quota.h"
#include "io/clock.h"
#include "io/problems.h"
#include "messages/errors.h"
#include "protocol/legacy/down_conversion.h"

enum {
    MAGIC_1_VERSION = 2,
    TURN_CREDIT = 1024 * 1024, /* as for the validation of produced batches */
    STEP_COST = 1024,
    COPY_STEP_BYTES = 256 * 1024,
    RESPONSE_BYTES = 4 * 1024 * 1024,
    SMALL_RESPONSE_BYTES = 64 * 1024, /* while more than half of UNSENT_MAX_BYTES is in use */
    UNSENT_MAX_BYTES = 32 * 1024 * 1024,
    FULL_RETRY_MS = 20,
    FULL_WAIT_MS = 500, /* then the response has no messages */
};

/* The messages of one partition. The connection's output owns it once it is sent. */
struct message_set {
    struct fetch_converter *converter;
    struct buffer bytes;
};

struct fetch_conversion {
    struct fetch *fetch;
    void (*done)(struct fetch *fetch, bool reads_again);
    struct list_link link;
    struct message_set **sets; /* one for each part; null: it has no messages */
    size_t total_bytes;
    uint64_t queued_ms;
    bool reads_again;
};

struct fetch_converter {
    struct shard *shard;
    struct shard_task task;
    struct shard_timer timer;
    struct list queue;
    atomic_size_t unsent_bytes; /* a connection takes its output along to another shard */
    uint32_t rotation;

    bool is_begun; /* the fields below belong to the head of the queue */
    size_t response_limit;
    int32_t parts_left;
    int32_t next_part;

    struct fetch_part *part; /* null: between partitions */
    size_t limit;            /* of its messages */
    bool is_limit_hard;
    size_t position;     /* in its read: the start of the batch */
    int64_t next_offset; /* behind the batches that are done */
    struct buffer output;

    struct buffer batch;
    bool is_converting; /* else the batch is being copied */
    struct down_conversion down;
};

static struct fetch_conversion *head_of(const struct fetch_converter *converter)
{
    struct list_link *link = list_first(&converter->queue);
    return link == NULL ? NULL : container_of(link, struct fetch_conversion, link);
}

static struct message_set **set_of(const struct fetch_part *part)
{
    assert(part >= part->fetch->parts && part < part->fetch->parts + part->fetch->part_count);
    return &part->fetch->conversion->sets[part - part->fetch->parts];
}

static void free_set(struct message_set *set)
{
    if (set != NULL) {
        atomic_fetch_sub(&set->converter->unsent_bytes, set->bytes.capacity);
        buffer_free(&set->bytes);
        free(set);
    }
}

/* File ranges of a read are in the page cache, so this does not wait for the disk. */
static enum status copy_from_read(const struct log_read *read, size_t skip, size_t length,
                                  uint8_t *to)
{
    for (const struct log_part *part = read->parts; length > 0; part++) {
        assert(part < read->parts + read->part_count);
        if (skip >= part->length_bytes) {
            skip -= part->length_bytes;
            continue;
        }
        size_t taken = min_u64(part->length_bytes - skip, length);
        size_t got = taken;
        enum status status = STATUS_OK;
        if (part->slice.block != NULL) {
            memcpy(to, part->slice.data + skip, taken);
        } else {
            status = file_read(part->file, part->position + skip, to, taken, &got);
        }
        if (status != STATUS_OK || got != taken) {
            return status == STATUS_OK ? STATUS_CORRUPT : STATUS_IO;
        }
        to += taken;
        length -= taken;
        skip = 0;
    }
    return STATUS_OK;
}

/* Copies the next bytes of the batch. STATUS_OK: it is whole and valid. STATUS_BUSY: not yet. */
static enum status copy_batch(struct fetch_converter *converter, struct batch_header *header,
                              int64_t *credit)
{
    struct buffer *batch = &converter->batch;
    const struct log_read *read = &converter->part->read->batches;
    size_t size = BATCH_HEADER_BYTES;
    assert(converter->position < read->total_bytes);
    if (batch->length > 0) {
        if (batch_read_header(buffer_view(batch), header) != STATUS_OK) {
            return STATUS_CORRUPT;
        }
        size = batch_size_bytes(header);
    }
    if (size > read->total_bytes - converter->position) {
        return STATUS_CORRUPT;
    }
    if (batch->length == size) {
        return batch_validate(buffer_view(batch), header) == STATUS_OK ? STATUS_OK : STATUS_CORRUPT;
    }
    size_t skip = converter->position + batch->length;
    size_t step = min_u64(size - batch->length, COPY_STEP_BYTES);
    *credit -= (int64_t)step;
    enum status status = copy_from_read(read, skip, step, buffer_extend(batch, step));
    return status == STATUS_OK ? STATUS_BUSY : status;
}

/* A limit may end a first batch that is compressed only at the size of the response, because the
 * next fetch decompresses it from its start again. Kafka returns such a batch whole, too. */
static enum status start_batch(struct fetch_converter *converter, const struct batch_header *header)
{
    const struct fetch_part *part = converter->part;
    int16_t version = part->fetch->request->api_version;
    bool is_first = converter->output.length == 0;
    bool is_wrapper = batch_compression(header) != COMPRESSION_NONE;
    if (is_first) {
        converter->is_limit_hard =
            version < FETCH_SOFT_LIMIT_VERSION && converter->batch.length > part->max_bytes;
    }
    assert(part->fetch->conversion->total_bytes <= converter->response_limit);
    size_t left = converter->response_limit - part->fetch->conversion->total_bytes;
    const struct down_conversion_options options = {
        .magic = version >= MAGIC_1_VERSION ? 1 : 0,
        .from_offset = part->asked.fetch_offset,
        .max_bytes = is_first && is_wrapper && !converter->is_limit_hard ? left : converter->limit,
        .max_record_bytes =
            record_limit_bytes(topic_image_settings(part->topic)->max_message_bytes),
    };
    if (detail_counters_of(converter->shard) != NULL) {
        detail_counters_of(converter->shard)->fetch_conversions += (uint64_t)header->record_count;
    }
    converter->is_converting = true;
    return down_conversion_start(&converter->down, buffer_view(&converter->batch), header, &options,
                                 &converter->output);
}

/* One step for the current partition. STATUS_BUSY: more follow. */
static enum status convert_part(struct fetch_converter *converter, int64_t *credit)
{
    struct down_conversion *down = &converter->down;
    if (!converter->is_converting) {
        struct batch_header header;
        enum status status = copy_batch(converter, &header, credit);
        status = status == STATUS_OK ? start_batch(converter, &header) : status;
        if (status != STATUS_OK) {
            return status;
        }
    }
    enum status status = down_conversion_run(down, credit);
    if (status != STATUS_OK) {
        return status;
    }
    assert(converter->batch.length == batch_size_bytes(&down->header));
    converter->position += converter->batch.length;
    converter->next_offset = batch_last_offset(&down->header) + 1;
    converter->batch.length = 0;
    converter->is_converting = false;
    bool is_over = converter->output.length > converter->limit;
    if (is_over && down->start_bytes > 0) {
        converter->output.length = down->start_bytes;
    }
    bool is_last = converter->position == converter->part->read->batches.total_bytes;
    return is_over || is_last || down->is_cut ? STATUS_OK : STATUS_BUSY;
}

static int16_t report_failure(struct fetch_converter *converter, enum status status)
{
    const struct fetch_part *part = converter->part;
    assert(status != STATUS_OK && status != STATUS_BUSY);
    if (status == STATUS_UNSUPPORTED) {
        return KAFKA_UNSUPPORTED_COMPRESSION_TYPE;
    }
    if (status == STATUS_LIMIT) {
        return KAFKA_MESSAGE_TOO_LARGE;
    }
    problem_note(
        PROBLEM_CORRUPT_LEGACY, ABOUT(.subject = part->topic_name, .topic = part->topic_name),
        "Cannot convert the batch at offset %" PRId64 " of %.*s-%d for a legacy Fetch: %s.",
        converter->next_offset, VIEW_PRINT(part->topic_name), part->asked.partition,
        status_text(status));
    if (!converter->is_converting) { /* else the checksum is right: the disk is not at fault */
        unread_tell(converter->shard, part->part.group_id, status);
    }
    return status == STATUS_CORRUPT ? KAFKA_CORRUPT_MESSAGE : KAFKA_KAFKA_STORAGE_ERROR;
}

/* Only the first messages of a response may exceed its limit. A message that is cut at a hard limit
 * tells the consumer that its fetch size is too small. */
static void keep_output(struct fetch_converter *converter, struct fetch_conversion *conversion)
{
    struct buffer *output = &converter->output;
    assert(*set_of(converter->part) == NULL);
    if (converter->is_limit_hard) {
        output->length = min_u64(output->length, converter->part->max_bytes);
    }
    if (output->length == 0 ||
        (conversion->total_bytes > 0 &&
         conversion->total_bytes + output->length > converter->response_limit)) {
        return;
    }
    struct message_set *set = memory_new(sizeof *set);
    *set = (struct message_set){converter, *output};
    *output = (struct buffer){0};
    atomic_fetch_add(&converter->unsent_bytes, set->bytes.capacity);
    conversion->total_bytes += set->bytes.length;
    *set_of(converter->part) = set;
}

/* Messages before a batch that fails are returned; the next fetch gets the error. */
static void end_part(struct fetch_converter *converter, enum status status)
{
    struct fetch_part *part = converter->part;
    struct fetch *fetch = part->fetch;
    if (converter->output.length > 0) {
        keep_output(converter, fetch->conversion);
    } else if (status != STATUS_OK) {
        part->part.error = report_failure(converter, status);
    } else if (converter->next_offset > part->asked.fetch_offset) {
        part->asked.fetch_offset = converter->next_offset;
        fetch->conversion->reads_again |=
            !fetch->timed_out || converter->next_offset < part->high_watermark;
    }
    converter->part = NULL;
}

static void begin_part(struct fetch_converter *converter, struct fetch_part *part)
{
    const struct fetch_conversion *conversion = part->fetch->conversion;
    bool is_first = conversion->total_bytes == 0;
    assert(converter->part == NULL);
    if (part->read->batches.total_bytes == 0 || part->part.error != KAFKA_NONE ||
        *set_of(part) != NULL ||
        (!is_first && conversion->total_bytes >= converter->response_limit)) {
        return;
    }
    if (!is_first && part->read->batches.total_bytes > part->max_bytes &&
        part->fetch->request->api_version >= FETCH_SOFT_LIMIT_VERSION) {
        return;
    }
    converter->part = part;
    converter->limit =
        min_u64(part->max_bytes, converter->response_limit - conversion->total_bytes);
    converter->position = 0;
    converter->next_offset = part->asked.fetch_offset;
    converter->output.length = 0;
    converter->batch.length = 0;
    converter->is_converting = false;
}

/* False: the fetch has to wait for memory. A client that leaves its earlier responses unread gets
 * no messages. Before KIP-74 clients do not rotate their partitions, so the broker does. */
static bool begin_fetch(struct fetch_converter *converter, struct fetch_conversion *conversion)
{
    const struct fetch *fetch = conversion->fetch;
    size_t unsent = atomic_load(&converter->unsent_bytes);
    bool is_full = unsent >= UNSENT_MAX_BYTES;
    if (is_full && clock_monotonic_ms() < conversion->queued_ms + FULL_WAIT_MS) {
        return false;
    }
    bool is_unread = evbuffer_get_length(fetch->request->connection->out) >= RESPONSE_BYTES;
    bool rotates = fetch->request->api_version < FETCH_SOFT_LIMIT_VERSION;
    assert(fetch->part_count > 0);
    converter->is_begun = true;
    converter->response_limit = min_u64(
        fetch->max_bytes, unsent > UNSENT_MAX_BYTES / 2 ? SMALL_RESPONSE_BYTES : RESPONSE_BYTES);
    converter->parts_left = is_full || is_unread ? 0 : fetch->part_count;
    converter->rotation = converter->rotation * 1664525U + 1013904223U; /* no period in step */
    converter->next_part =
        rotates ? (int32_t)((converter->rotation >> 8) % (uint32_t)fetch->part_count) : 0;
    return true;
}

/* True when all partitions are done. */
static bool convert_fetch(struct fetch_converter *converter, struct fetch *fetch, int64_t *credit)
{
    struct quota_span span;
    quota_span_begin(&span, fetch->request, converter->shard);
    while (*credit > 0 && (converter->part != NULL || converter->parts_left > 0)) {
        *credit -= STEP_COST;
        if (converter->part == NULL) {
            begin_part(converter, &fetch->parts[converter->next_part]);
            converter->next_part = (converter->next_part + 1) % fetch->part_count;
            converter->parts_left--;
            continue;
        }
        enum status status = convert_part(converter, credit);
        if (status != STATUS_BUSY) {
            end_part(converter, status);
        }
    }
    quota_span_end(&span);
    return converter->part == NULL && converter->parts_left == 0;
}

/* The request may be freed when this returns. */
static void finish(struct fetch_converter *converter, struct fetch_conversion *conversion)
{
    if (conversion == head_of(converter)) {
        converter->is_begun = false;
        converter->part = NULL;
        buffer_free(&converter->output);
        buffer_free(&converter->batch);
        down_conversion_free(&converter->down);
    }
    assert(list_contains(&conversion->link));
    list_remove(&conversion->link);
    conversion->done(conversion->fetch, conversion->reads_again);
}

static void run_turn(struct shard_task *task)
{
    struct fetch_converter *converter = container_of(task, struct fetch_converter, task);
    int64_t credit = TURN_CREDIT;
    struct fetch_conversion *head;
    while (credit > 0 && (head = head_of(converter)) != NULL) {
        if (!converter->is_begun && !begin_fetch(converter, head)) {
            shard_timer_set(converter->shard, &converter->timer, FULL_RETRY_MS);
            return;
        }
        credit -= STEP_COST;
        if (convert_fetch(converter, head->fetch, &credit)) {
            finish(converter, head);
        }
    }
    if (head_of(converter) != NULL) {
        shard_background(converter->shard, task);
    }
}

static void retry(struct shard_timer *timer)
{
    struct fetch_converter *converter = container_of(timer, struct fetch_converter, timer);
    shard_background(converter->shard, &converter->task);
}

static struct fetch_converter *converter_of(struct shard *shard)
{
    if (shard->converter == NULL) {
        shard->converter = memory_new_zero(1, sizeof *shard->converter);
        shard->converter->shard = shard;
        shard->converter->task.run = run_turn;
        shard->converter->timer.run = retry;
        list_init(&shard->converter->queue);
    }
    return shard->converter;
}

/* As in Kafka, a topic that compresses with zstd fails even when there is nothing to read. */
void fetch_conversion_open(struct fetch *fetch, void (*done)(struct fetch *fetch, bool reads_again))
{
    struct fetch_conversion *conversion = request_take(fetch->request, 1, sizeof *conversion);
    assert(fetch->session == NULL && !fetch->reads_committed);
    conversion->fetch = fetch;
    conversion->done = done;
    conversion->sets =
        request_take(fetch->request, (size_t)fetch->part_count, sizeof(struct message_set *));
    fetch->conversion = conversion;
    for (int32_t i = 0; i < fetch->part_count; i++) {
        struct fetch_part *part = &fetch->parts[i];
        const struct topic_settings *settings =
            part->topic != NULL ? topic_image_settings(part->topic) : NULL;
        if (settings != NULL &&
            (settings->compression == COMPRESSION_ZSTD || !settings->converts_down)) {
            part->part.error = settings->compression == COMPRESSION_ZSTD
                                   ? KAFKA_UNSUPPORTED_COMPRESSION_TYPE
                                   : KAFKA_UNSUPPORTED_VERSION;
            topic_image_unref(part->topic);
            part->topic = NULL;
        }
    }
}

void fetch_conversion_start(struct fetch *fetch)
{
    struct fetch_conversion *conversion = fetch->conversion;
    bool has_batches = false;
    assert(!list_contains(&conversion->link));
    for (int32_t i = 0; i < fetch->part_count; i++) {
        has_batches |= fetch->parts[i].read->batches.total_bytes > 0;
    }
    if (!has_batches || fetch->request->connection->closed) {
        conversion->done(fetch, false);
        return;
    }
    struct fetch_converter *converter = converter_of(fetch->request->home);
    conversion->reads_again = false;
    conversion->queued_ms = clock_monotonic_ms();
    list_push_back(&converter->queue, &conversion->link);
    shard_background(converter->shard, &converter->task);
}

bool fetch_conversion_cancel(struct fetch *fetch)
{
    if (!list_contains(&fetch->conversion->link)) {
        return false;
    }
    fetch->conversion->reads_again = false;
    finish(fetch->request->home->converter, fetch->conversion);
    return true;
}

size_t fetch_conversion_bytes(const struct fetch_part *part)
{
    const struct message_set *set = *set_of(part);
    return set == NULL || part->part.error != KAFKA_NONE ? 0 : set->bytes.length;
}

static void set_sent(const void *data, size_t length, void *set)
{
    (void)data;
    (void)length;
    free_set(set);
}

void fetch_conversion_send(const struct fetch_part *part, struct evbuffer *out)
{
    struct message_set *set = *set_of(part);
    assert(set != NULL && set->bytes.length > 0);
    *set_of(part) = NULL;
    evbuffer_add_reference(out, set->bytes.data, set->bytes.length, set_sent, set);
}

void fetch_conversion_release(struct fetch *fetch)
{
    assert(!list_contains(&fetch->conversion->link));
    for (int32_t i = 0; i < fetch->part_count; i++) {
        free_set(fetch->conversion->sets[i]);
    }
}

void fetch_converter_close(struct shard *shard)
{
    struct fetch_converter *converter = shard->converter;
    if (converter == NULL) {
        return;
    }
    assert(head_of(converter) == NULL);
    shard_timer_stop(&converter->timer);
    list_unlink(&converter->task.link);
    free(converter);
    shard->converter = NULL;
}
