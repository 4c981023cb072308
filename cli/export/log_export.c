/* Kafka gets every index, so that it neither reads nor truncates a linked segment in recovery. */
#include "cli/export/log_export.h"

#include <assert.h>
#include <inttypes.h>

#include "cli/takeover/import_steps.h"
#include "storage/log_aborted.h"
#include "storage/log_index.h"

struct conversion {
    struct arena *arena;
    const struct source_log *log;
    struct import import;
    struct {
        int64_t *items; /* the base offsets of the new folder's segments, without the last */
        int32_t count;
    } bases;
    struct buffer aborted; /* the .txnindex entries of all segments */
};

static bool export_files(struct conversion *conversion)
{
    struct import *import = &conversion->import;
    EACH(segment, import->log.segments) {
        int64_t expected = import->result->end_offset;
        if (segment != import->log.segments.items && segment->base_offset > expected &&
            !conversion->log->has_gaps) {
            return TAKEOVER_FAIL("%s has no segment with offset %" PRId64 ".", import->log.path,
                                 expected);
        }
        if (!import_segment(import, segment, true)) {
            return false;
        }
        if (!segment->is_cut || segment->size_bytes > 0) {
            *ARRAY_PUSH(conversion->arena, conversion->bases) = segment->base_offset;
        }
    }
    log_epochs_cut_back(&import->epochs, conversion->log->files_end);
    return true;
}

/* Takes the batches of one segment, whose relative offsets have 31 bits, off the tail. */
static bool export_tail(struct conversion *conversion, struct view *tail, int64_t *base)
{
    struct import *import = &conversion->import;
    struct view batches = {tail->data, 0};
    struct view rest = *tail;
    struct view batch;
    struct batch_header header;
    int64_t end = *base;
    while (batch_next(&rest, &batch, &header) == STATUS_OK) {
        bool fits = batch_last_offset(&header) - *base <= INT32_MAX &&
                    batches.length + batch.length <= (size_t)conversion->log->segment_bytes;
        if (batches.length == 0) {
            *base = fits ? *base : header.base_offset;
            log_replay_roll(import->replay, *base);
        } else if (!fits) {
            break;
        }
        log_replay_index(import->replay, batches.length, &header);
        log_epochs_note(&import->epochs, header.leader_epoch, header.base_offset);
        batches.length += batch.length;
        end = batch_last_offset(&header) + 1;
    }
    assert(batches.length > 0);
    const struct replayed_indexes indexes = log_replay_finish(import->replay);
    bool is_written = import_write_file(import->to, *base, ".log", batches) &&
                      import_write_file(import->to, *base, ".index", indexes.offsets) &&
                      import_write_file(import->to, *base, ".timeindex", indexes.times);
    *ARRAY_PUSH(conversion->arena, conversion->bases) = *base;
    import->result->size_bytes += (int64_t)batches.length;
    import->result->copied_bytes += (int64_t)batches.length;
    *tail = view_slice(*tail, batches.length, tail->length - batches.length);
    *base = end;
    return is_written;
}

static bool replay_batch(void *context, const struct batch_header *header, struct view batch)
{
    log_replay_producer(context, header, batch);
    return true;
}

/* A log without any snapshot has no producers below its checkpoint. A snapshot may be ahead of the
 * checkpoint, and the .txnindex files then are too. */
static bool replay_producers(struct conversion *conversion)
{
    const struct source_log *log = conversion->log;
    struct import *import = &conversion->import;
    bool has_snapshot = false;
    EACH(name, log->files.names) {
        has_snapshot |= text_ends_with(*name, ".snapshot");
    }
    import->result->end_offset = log->end_offset;
    import->replay_from = has_snapshot ? INT64_MAX : log->synced_offset;
    int64_t first =
        log->files.segments.count > 0 ? log->files.segments.items[0].base_offset : log->files_end;
    bool is_read = !has_snapshot || import_load_snapshot(import, first);
    EACH(segment, log->files.segments) {
        is_read = is_read && (segment->base_offset >= import->replay_from ||
                              import_copy_aborted(import, segment, &conversion->aborted));
    }
    log_replay_roll(import->replay, 0);
    is_read = is_read &&
              source_log_batches(log, import->replay_from, false, replay_batch, import->replay);
    const struct view replayed = log_replay_finish(import->replay).aborted;
    buffer_append(&conversion->aborted, replayed.data, replayed.length);
    return is_read;
}

static struct aborted_txn aborted_at(const struct conversion *conversion, size_t position)
{
    struct aborted_txn txn;
    bool is_valid = aborted_txn_decode(conversion->aborted.data + position, &txn);
    assert(is_valid);
    return txn;
}

static bool write_aborted(const struct conversion *conversion)
{
    size_t end = 0;
    for (int32_t i = 0; i < conversion->bases.count; i++) {
        const int64_t *base = &conversion->bases.items[i];
        int64_t next = i + 1 < conversion->bases.count ? base[1] : INT64_MAX;
        size_t start = end;
        while (end < conversion->aborted.length && aborted_at(conversion, end).last_offset < next) {
            end += LOG_ABORTED_ENTRY_BYTES;
        }
        const struct view entries =
            view_slice(buffer_view(&conversion->aborted), start, end - start);
        if (end > start && !import_write_file(conversion->import.to, *base, ".txnindex", entries)) {
            return false;
        }
    }
    return true;
}

/* From a snapshot Kafka knows only a producer's last batch, and would store a retry of an earlier
 * one twice. So it gets the snapshot at the base of Ottla's active segment, and replays the rest.
 * It deletes a snapshot that is below the log start offset or inside a closed segment. */
static bool write_snapshot(struct conversion *conversion)
{
    const struct source_log *log = conversion->log;
    struct import *import = &conversion->import;
    struct producer_state *producers = log_replay_producers(import->replay);
    int32_t count = log->files.segments.count;
    int64_t offset = count > 0 ? log->files.segments.items[count - 1].base_offset : log->files_end;
    bool is_base = false;
    EACH(base, conversion->bases) {
        is_base |= *base == offset;
    }
    if (!is_base || offset < log->start_offset || producer_state_count(producers) == 0) {
        offset = log->end_offset;
    }
    for (size_t at = 0; at < conversion->aborted.length; at += LOG_ABORTED_ENTRY_BYTES) {
        const struct aborted_txn txn = aborted_at(conversion, at);
        struct producer_info info = {.producer_id = txn.producer_id, .coordinator_epoch = -1};
        if (txn.first_offset < offset && txn.last_offset >= offset) {
            producer_state_find(producers, txn.producer_id, &info);
            info.transaction_first_offset = txn.first_offset;
            info.last_sequence = -1;
            producer_state_put(producers, &info);
        }
    }
    import->scratch.length = 0;
    producer_state_save(producers, offset, &import->scratch);
    return import_write_file(import->to, offset, ".snapshot", buffer_view(&import->scratch));
}

/* For Kafka, an epoch below the first entry ends where that entry begins, which is the end of the
 * copy. A consumer may still have any such epoch from the mirror's source. */
static void drop_epochs_below(struct log_epochs *epochs, int32_t first_epoch)
{
    size_t count = 0;
    for (size_t i = 0; i < epochs->count; i++) {
        if (epochs->entries[i].epoch >= first_epoch) {
            epochs->entries[count++] = epochs->entries[i];
        }
    }
    epochs->count = count;
}

bool log_export(struct arena *arena, const struct source_log *log, struct log_export *export)
{
    struct imported_log result;
    struct conversion conversion = {arena, log, import_begin(export->to, &result)};
    struct import *import = &conversion.import;
    import->log = log->files;
    import->copies = export->copies;
    bool is_done = (export->to == NULL || import_make_folder(export->to, export->topic_id)) &&
                   (log->files.segments.count == 0 || import_load_epochs(import)) &&
                   export_files(&conversion);
    struct view tail = buffer_view(&log->tail);
    int64_t base = log->files_end;
    while (is_done && tail.length > 0) {
        is_done = export_tail(&conversion, &tail, &base);
    }
    drop_epochs_below(&import->epochs, export->first_epoch);
    is_done = is_done && replay_producers(&conversion) && write_aborted(&conversion) &&
              write_snapshot(&conversion) &&
              (export->to == NULL ||
               import_write_active(export->to, log->end_offset, VIEW_EMPTY, &import->epochs));
    import->scratch.length = 0;
    log_epochs_save(&import->epochs, &import->scratch);
    export->epochs = arena_copy(arena, buffer_view(&import->scratch));
    export->size_bytes = result.size_bytes;
    export->copied_bytes = result.copied_bytes;
    import_end(import);
    buffer_free(&conversion.aborted);
    return is_done;
}
