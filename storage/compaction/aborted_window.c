/* A window holds at most one transaction for each of its offsets, plus those open at its start. */
#include "storage/compaction/aborted_window.h"

#include <assert.h>
#include <stdlib.h>

#include "base/sorted.h"
#include "storage/log_content.h"

enum { WINDOW_OFFSETS = 128 * 1024, ENTRIES_PER_READ = 480 };

enum status aborted_window_scan(const struct aborted_window *window, size_t number,
                                uint64_t position,
                                bool (*each)(void *context, const struct aborted_txn *txn),
                                void *context)
{
    assert(number < window->segment_count && position % LOG_ABORTED_ENTRY_BYTES == 0);
    uint64_t end = window->segments[number].aborted_bytes;
    if (position >= end) {
        return STATUS_OK;
    }
    char path[FILE_PATH_MAX];
    struct file *file = NULL;
    bool wants_more = true;
    log_file_path(window->directory, window->segments[number].base_offset, LOG_FILE_TXN_INDEX,
                  path);
    enum status status = file_open(path, FILE_READ, &file);
    while (status == STATUS_OK && wants_more && position < end) {
        uint8_t bytes[ENTRIES_PER_READ * LOG_ABORTED_ENTRY_BYTES];
        size_t length = end - position < sizeof bytes ? (size_t)(end - position) : sizeof bytes;
        size_t got = 0;
        status = file_read(file, position, bytes, length, &got);
        status = status == STATUS_OK && got != length ? STATUS_CORRUPT : status;
        for (size_t at = 0; status == STATUS_OK && wants_more && at < length;
             at += LOG_ABORTED_ENTRY_BYTES) {
            struct aborted_txn txn;
            status = aborted_txn_decode(bytes + at, &txn) ? STATUS_OK : STATUS_CORRUPT;
            wants_more = status == STATUS_OK && each(context, &txn);
        }
        position += length;
    }
    file_unref(file);
    return status;
}

struct load {
    struct aborted_window *window;
    int64_t start_offset;
    size_t number;
    uint64_t position;
    bool is_complete;
};

static bool add_txn(void *context, const struct aborted_txn *txn)
{
    struct load *load = context;
    struct aborted_window *window = load->window;
    load->position += LOG_ABORTED_ENTRY_BYTES;
    if (txn->last_offset < window->end_offset) {
        window->next_segment = load->number;
        window->next_position = load->position;
    }
    if (txn->last_offset >= load->start_offset && txn->first_offset < window->end_offset) {
        buffer_append(&window->txns, txn, sizeof *txn);
    }
    load->is_complete = txn->last_stable_offset >= window->end_offset;
    return !load->is_complete;
}

/* Transactions of one producer do not overlap, so this also finds the one around an offset. */
static int compare_txns(const void *a, const void *b)
{
    const struct aborted_txn *left = a;
    const struct aborted_txn *right = b;
    if (left->producer_id != right->producer_id) {
        return left->producer_id < right->producer_id ? -1 : 1;
    }
    return left->last_offset < right->first_offset ? -1 : left->first_offset > right->last_offset;
}

static enum status move_window(struct aborted_window *window, size_t number, int64_t offset)
{
    assert(offset >= window->end_offset);
    struct load load = {.window = window, .start_offset = offset, .number = number};
    if (window->next_segment >= number) {
        load.number = window->next_segment;
        load.position = window->next_position;
    }
    window->end_offset = offset + WINDOW_OFFSETS;
    window->txns.length = 0;
    enum status status = STATUS_OK;
    for (; load.number < window->segment_count && status == STATUS_OK && !load.is_complete;
         load.number++) {
        status = aborted_window_scan(window, load.number, load.position, add_txn, &load);
        load.position = 0;
    }
    sort_items(window->txns.data, window->txns.length / sizeof(struct aborted_txn),
               sizeof(struct aborted_txn), compare_txns);
    return status;
}

enum status aborted_window_check(struct aborted_window *window, size_t number,
                                 const struct batch_header *header, bool *is_aborted)
{
    *is_aborted = false;
    if (!batch_has(header, BATCH_TRANSACTIONAL) || batch_has(header, BATCH_CONTROL)) {
        return STATUS_OK;
    }
    int64_t offset = header->base_offset;
    enum status status =
        offset < window->end_offset ? STATUS_OK : move_window(window, number, offset);
    struct aborted_txn wanted = {header->producer_id, offset, offset, 0};
    *is_aborted = window->txns.length > 0 &&
                  bsearch(&wanted, window->txns.data, window->txns.length / sizeof wanted,
                          sizeof wanted, compare_txns) != NULL;
    return status;
}

void aborted_window_reset(struct aborted_window *window)
{
    buffer_free(&window->txns);
    window->end_offset = 0;
    window->next_segment = 0;
    window->next_position = 0;
}
