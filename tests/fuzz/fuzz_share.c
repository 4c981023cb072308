/* A share partition's passes over any batch: a scan ends with ascending offsets, and thinning gives
 * a valid batch that is no larger. */
#include "features/queues/partition/records.h"
#include "features/queues/partition/thinning.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_scan(struct view batch)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    struct share_scan scan = {batch, (int64_t)batch.length % 2, INT32_MAX, 100};
    const char *error = where_parse_filter(
        &arena, VIEW_LITERAL("headers.a > 1 or value.* contains a or key != a"), &scan.filter);
    assert(error == NULL);
    for (int steps = 0; steps < 1000 && share_scan_step(&scan); steps++) {
    }
    const struct share_entry *entries = (void *)scan.entries.data;
    for (size_t i = 0; i < scan.entries.length / sizeof *entries; i++) {
        assert(entries[i].offset < scan.next &&
               (i == 0 || entries[i - 1].offset < entries[i].offset));
    }
    share_scan_free(&scan);
    arena_free(&arena);
}

static void check_thinning(struct view batch)
{
    struct SHARE_ACQUIRED_RANGE ranges[] = {{0, 0}, {2, 3}};
    struct share_batch_cache cache = {0};
    struct share_thinning thinning = {&cache, ranges, ranges + 2};
    struct batch_header header;
    share_thinning_add(&thinning, batch);
    share_batch_cache_trim(&cache, 0, 0);
    struct buffer out = thinning.out;
    enum status status = batch_validate(buffer_view(&out), &header);
    assert(status == STATUS_OK && out.length <= batch.length);
    buffer_free(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct batch_header header;
    if (batch_read_header((struct view){data, size}, &header) != STATUS_OK) {
        return 0;
    }
    struct buffer batch = {0};
    buffer_append(&batch, data, size);
    header.base_offset = 0;
    batch_seal(batch.data, size, &header);
    if (batch_validate(buffer_view(&batch), &header) == STATUS_OK) {
        check_scan(buffer_view(&batch));
        check_thinning(buffer_view(&batch));
    }
    buffer_free(&batch);
    return 0;
}
