/* Every batch is checked against its CRC before use, so corruption never gets a new checksum. */
#include "storage/compaction/log_rewrite.h"

#include <assert.h>
#include <stdlib.h>

static const struct source_segment *source_of(const struct log_rewrite *rewrite)
{
    assert(rewrite->number + 1 < rewrite->aborted.segment_count); /* never the active one */
    return &rewrite->aborted.segments[rewrite->number];
}

static bool has_source(const struct log_rewrite *rewrite)
{
    return rewrite->aborted.segments[rewrite->number].base_offset < rewrite->filter.end_offset;
}

static void close_source(struct log_rewrite *rewrite)
{
    log_scan_free(&rewrite->scan);
    gap_reader_close(&rewrite->pairs);
    file_unref(rewrite->file);
    rewrite->file = NULL;
}

/* The next batch of the current segment; STATUS_NOT_FOUND at its end. */
static enum status read_batch(struct log_rewrite *rewrite, struct batch_header *header,
                              struct view *batch)
{
    const struct source_segment *source = source_of(rewrite);
    if (rewrite->file == NULL) {
        char path[FILE_PATH_MAX];
        log_file_path(rewrite->output.directory, source->base_offset, LOG_FILE_LOG, path);
        enum status opened = file_open(path, FILE_READ, &rewrite->file);
        if (opened != STATUS_OK) {
            return opened == STATUS_NOT_FOUND ? STATUS_CORRUPT : opened;
        }
        log_scan_start(&rewrite->scan, rewrite->file,
                       rewrite->number == 0 ? rewrite->first_position : 0, source->size_bytes);
        log_scan_reserve(&rewrite->scan, rewrite->step_bytes);
        rewrite->next_offset = source->base_offset;
        log_file_path(rewrite->output.directory, source->base_offset, LOG_FILE_INDEX,
                      rewrite->index_path);
        rewrite->pairs =
            (struct gap_reader){.path = rewrite->index_path, .segment = source->base_offset};
    }
    enum status status = log_scan_header(&rewrite->scan, header);
    status = status == STATUS_OK ? log_scan_batch(&rewrite->scan, header, batch) : status;
    status = status == STATUS_OK ? batch_validate(*batch, header) : status;
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND || status == STATUS_IO ? status : STATUS_CORRUPT;
    }
    bool is_moved = gap_reader_is_moved(&rewrite->pairs, rewrite->scan.position, header);
    if (is_moved || rewrite->pairs.failure != STATUS_OK) {
        return is_moved ? STATUS_CORRUPT : rewrite->pairs.failure;
    }
    log_scan_skip(&rewrite->scan, header);
    rewrite->read_bytes += batch->length;
    /* No checksum covers the base offset. */
    bool is_inside = header->base_offset >= rewrite->next_offset &&
                     batch_last_offset(header) < source[1].base_offset;
    rewrite->next_offset = is_inside ? batch_last_offset(header) + 1 : rewrite->next_offset;
    return is_inside ? STATUS_OK : STATUS_CORRUPT;
}

/* Indexing ---------------------------------------------------------------------------------- */

static void begin_copying(struct log_rewrite *rewrite)
{
    assert(rewrite->phase == REWRITE_INDEXING && rewrite->output.segment == NULL);
    close_source(rewrite);
    aborted_window_reset(&rewrite->aborted);
    rewrite->number = 0;
    rewrite->phase = REWRITE_COPYING;
}

static enum status index_batch(struct log_rewrite *rewrite)
{
    struct batch_filter *filter = &rewrite->filter;
    if (!has_source(rewrite) || filter->first_dirty_offset >= filter->end_offset) {
        begin_copying(rewrite);
        return STATUS_OK;
    }
    struct batch_header header;
    struct view batch;
    bool is_clean = source_of(rewrite)[1].base_offset <= filter->first_dirty_offset;
    enum status status = is_clean ? STATUS_NOT_FOUND : read_batch(rewrite, &header, &batch);
    if (status == STATUS_NOT_FOUND) {
        close_source(rewrite);
        rewrite->number++;
        return STATUS_OK;
    }
    if (status != STATUS_OK || batch_has(&header, BATCH_CONTROL) ||
        batch_last_offset(&header) < filter->first_dirty_offset) {
        return status;
    }
    if (header.base_offset >= filter->end_offset) {
        begin_copying(rewrite);
        return STATUS_OK;
    }
    bool is_aborted;
    status = aborted_window_check(&rewrite->aborted, rewrite->number, &header, &is_aborted);
    return status == STATUS_OK && !is_aborted ? batch_filter_index(filter, batch, &header) : status;
}

/* Copying ----------------------------------------------------------------------------------- */

static int compare_producer(const void *id, const void *info)
{
    int64_t left = *(const int64_t *)id;
    int64_t right = ((const struct producer_info *)info)->producer_id;
    return left < right ? -1 : left > right;
}

/* A replica that copies this log learns each producer's sequence and epochs from these batches. */
static bool is_last_of_producer(const struct log_rewrite *rewrite,
                                const struct batch_header *header)
{
    if (header->producer_id < 0 || rewrite->producers.length == 0) {
        return false;
    }
    const struct producer_info *info =
        bsearch(&header->producer_id, rewrite->producers.data,
                rewrite->producers.length / sizeof *info, sizeof *info, compare_producer);
    if (info == NULL || info->epoch != header->producer_epoch) {
        return false;
    }
    return batch_has(header, BATCH_CONTROL) ? header->max_timestamp == info->timestamp_ms
                                            : batch_last_offset(header) == info->last_offset;
}

/* Consumers and catch-ups need a batch to carry their position up to the end offset. */
static bool is_last_of_range(const struct log_rewrite *rewrite, const struct batch_header *header)
{
    return batch_last_offset(header) + 1 >= rewrite->filter.end_offset;
}

static enum status copy_batch(struct log_rewrite *rewrite, struct view batch,
                              struct batch_header *header)
{
    struct cleaned_segment *output = &rewrite->output;
    size_t before = output->batches.length;
    enum status status = STATUS_OK;
    bool is_dirty = header->base_offset >= rewrite->filter.end_offset;
    if (is_dirty) {
        buffer_append(&output->batches, batch.data, batch.length);
    } else {
        bool is_aborted;
        bool must_stay = is_last_of_range(rewrite, header) || is_last_of_producer(rewrite, header);
        status = aborted_window_check(&rewrite->aborted, rewrite->number, header, &is_aborted);
        status = status == STATUS_OK ? batch_filter_copy(&rewrite->filter, batch, header,
                                                         is_aborted, must_stay, &output->batches)
                                     : status;
    }
    if (status != STATUS_OK || output->batches.length == before) {
        return status;
    }
    if (output->segment->size_bytes + batch_size_bytes(header) > INT32_MAX) {
        return STATUS_LIMIT; /* recompression has grown a segment of the max size */
    }
    assert(is_dirty || batch_has(header, BATCH_CONTROL) || !batch_has(header, BATCH_TRANSACTIONAL));
    cleaned_segment_note(output, header);
    rewrite->written_bytes += batch_size_bytes(header);
    rewrite->clean_position = is_dirty ? rewrite->clean_position : output->segment->size_bytes;
    return STATUS_OK;
}

/* An entry whose marker is below the end offset has no data left. */
static bool keep_aborted(void *context, const struct aborted_txn *txn)
{
    struct log_rewrite *rewrite = context;
    struct log_segment *segment = rewrite->output.segment;
    if (txn->last_offset >= rewrite->filter.end_offset) {
        log_aborted_add(segment, txn);
    }
    return true;
}

static bool has_room_for_source(const struct log_rewrite *rewrite)
{
    const struct source_segment *source = source_of(rewrite);
    const struct log_segment *segment = rewrite->output.segment;
    return (segment->size_bytes == 0 || source->period == source[-1].period) &&
           segment->size_bytes + source->size_bytes <= rewrite->max_segment_bytes &&
           log_index_count(&segment->offsets) * LOG_TIME_ENTRY_BYTES < rewrite->max_index_bytes &&
           source[1].base_offset - segment->base_offset <= INT32_MAX;
}

static enum status end_source(struct log_rewrite *rewrite)
{
    const struct source_segment *next = source_of(rewrite) + 1;
    enum status status = STATUS_OK;
    close_source(rewrite);
    if (next->base_offset > rewrite->filter.end_offset) {
        status = aborted_window_scan(&rewrite->aborted, rewrite->number, 0, keep_aborted, rewrite);
    } else {
        rewrite->clean_position = 0;
    }
    rewrite->number++;
    if (status != STATUS_OK || (has_source(rewrite) && has_room_for_source(rewrite))) {
        rewrite->clean_position = rewrite->output.segment->size_bytes;
        return status;
    }
    rewrite->phase = REWRITE_SWAPPING;
    return cleaned_segment_end(&rewrite->output, next->base_offset);
}

static enum status copy_next(struct log_rewrite *rewrite)
{
    if (!has_source(rewrite)) {
        assert(rewrite->output.segment == NULL && rewrite->file == NULL);
        rewrite->phase = REWRITE_DONE;
        return STATUS_OK;
    }
    if (rewrite->output.segment == NULL) {
        rewrite->clean_position = 0;
        return cleaned_segment_begin(&rewrite->output, source_of(rewrite)->base_offset,
                                     rewrite->now_ms);
    }
    struct batch_header header;
    struct view batch;
    enum status status = read_batch(rewrite, &header, &batch);
    if (status == STATUS_NOT_FOUND) {
        return end_source(rewrite);
    }
    return status == STATUS_OK ? copy_batch(rewrite, batch, &header) : status;
}

static uint64_t work_done(const struct log_rewrite *rewrite)
{
    return rewrite->read_bytes + rewrite->filter.unpacked_bytes;
}

enum status log_rewrite_step(struct log_rewrite *rewrite)
{
    assert(rewrite->phase == REWRITE_INDEXING || rewrite->phase == REWRITE_COPYING);
    uint64_t stop = work_done(rewrite) + rewrite->step_bytes;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && work_done(rewrite) < stop && rewrite->phase < REWRITE_SWAPPING) {
        status = rewrite->phase == REWRITE_INDEXING ? index_batch(rewrite) : copy_next(rewrite);
    }
    bool has_pending = rewrite->phase == REWRITE_COPYING && rewrite->output.segment != NULL;
    return status == STATUS_OK && has_pending ? cleaned_segment_write(&rewrite->output) : status;
}

void log_rewrite_free(struct log_rewrite *rewrite)
{
    close_source(rewrite);
    batch_filter_free(&rewrite->filter);
    aborted_window_reset(&rewrite->aborted);
    cleaned_segment_release(&rewrite->output);
    buffer_free(&rewrite->producers);
}
