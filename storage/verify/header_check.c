/* Compares a batch's header with the next one. That is read only after a gap or an epoch change. */
#include "storage/verify/header_check.h"

#include "storage/verify/batch_check.h"

/* `next` is null at the end of the segment's batches. */
static bool has_valid_gap(const struct log_recover *recover, const struct log_segment *segment,
                          const struct batch_header *header, const struct batch_header *next)
{
    const struct log_content *content = recover->log->content;
    size_t number = log_segment_at(content, segment->base_offset) + 1;
    if (next != NULL) {
        return batch_last_offset(header) < next->base_offset;
    }
    if (number < content->segment_count) {
        return batch_last_offset(header) < content->segments[number]->base_offset;
    }
    return recover->expected < recover->recovery_point;
}

static bool covers(const struct log_epochs *epochs, const struct batch_header *header)
{
    return epochs != NULL && epochs->count > 0 &&
           header->base_offset >= epochs->entries[0].start_offset;
}

/* The file is written with each sync, so it lacks the epochs of unsynced batches. The journal lacks
 * those that a follower applied before it had synced them. The one with the later epoch counts. */
static const struct log_epochs *epochs_for(const struct log_recover *recover,
                                           const struct batch_header *header)
{
    const struct log_epochs *file = &recover->listed_epochs;
    const struct log_epochs *journal = recover->given->journal_epochs;
    if (!covers(journal, header)) {
        return file;
    }
    bool is_behind = covers(file, header) && journal->entries[journal->count - 1].epoch <
                                                 file->entries[file->count - 1].epoch;
    return is_behind ? file : journal;
}

/* `next` is null at the end of the log's batches. */
static bool has_valid_epoch(const struct log_recover *recover, const struct batch_header *header,
                            const struct batch_header *next)
{
    const struct log_epochs *listed = epochs_for(recover, header);
    int32_t previous = partition_log_latest_epoch(recover->log);
    int32_t epoch = header->leader_epoch;
    bool has_neighbor = epoch == previous || (next != NULL && next->leader_epoch == epoch);
    if (covers(listed, header)) {
        return batch_has_epoch(listed, header) ||
               (epoch > listed->entries[listed->count - 1].epoch && has_neighbor);
    }
    if (header->base_offset >= recover->recovery_point) {
        return epoch >= previous && has_neighbor;
    }
    /* Below the recovery point a batch has no other copy, so only a contradiction counts. */
    bool is_peak = next != NULL && next->leader_epoch < epoch && next->leader_epoch >= previous;
    return epoch >= previous && !is_peak;
}

/* The first header of the next segment; STATUS_NOT_FOUND if there is none. */
static enum status read_successor(struct partition_log *log, const struct log_segment *segment,
                                  struct batch_header *header)
{
    struct file *file;
    struct log_scan scan;
    if (segment == log_active(log->content)) {
        return STATUS_NOT_FOUND;
    }
    struct log_segment *successor =
        log->content->segments[log_segment_at(log->content, segment->base_offset) + 1];
    if (log_segment_file(log, successor, &file) != STATUS_OK) {
        return STATUS_IO;
    }
    log_scan_start(&scan, file, 0, successor->size_bytes);
    enum status status = log_scan_header(&scan, header);
    log_scan_free(&scan);
    return status;
}

enum status header_check(const struct log_recover *recover, const struct log_segment *segment,
                         struct log_scan *scan, struct batch_header *header)
{
    if (recover->recovery_point < 0 || recover->given->is_only_copy) {
        return STATUS_OK; /* the journal could not bring a truncated batch back */
    }
    int32_t previous = partition_log_latest_epoch(recover->log);
    bool is_above = header->base_offset >= recover->recovery_point;
    if (!is_above && recover->has_true_epochs) {
        if (!batch_has_epoch(&recover->listed_epochs, header)) {
            header->leader_epoch = log_epochs_at(&recover->listed_epochs, header->base_offset);
        }
        return STATUS_OK;
    }
    bool rebuilds_epochs = !recover->has_true_epochs && recover->given->checksums.length > 0;
    bool checks_gap =
        is_above && recover->expected_is_exact && header->base_offset > recover->expected;
    bool checks_epoch =
        (is_above || rebuilds_epochs) && !recover->log->content->has_unordered_epochs &&
        (header->leader_epoch != previous || !batch_has_epoch(epochs_for(recover, header), header));
    if (!checks_gap && !checks_epoch) {
        return STATUS_OK;
    }
    struct batch_header following;
    uint64_t position = scan->position;
    log_scan_skip(scan, header);
    enum status status = log_scan_header(scan, &following);
    scan->position = position;
    const struct batch_header *in_segment = status == STATUS_OK ? &following : NULL;
    if (status == STATUS_NOT_FOUND && checks_epoch) {
        status = read_successor(recover->log, segment, &following);
    }
    if (status == STATUS_IO) {
        return status;
    }
    const struct batch_header *next = status == STATUS_OK ? &following : NULL;
    if (checks_epoch && !has_valid_epoch(recover, header, next)) {
        if (is_above) {
            return STATUS_INVALID;
        }
        header->leader_epoch = previous < 0 && next != NULL ? next->leader_epoch : previous;
    }
    bool is_valid = !checks_gap || has_valid_gap(recover, segment, header, in_segment);
    return is_valid ? STATUS_OK : STATUS_INVALID;
}
