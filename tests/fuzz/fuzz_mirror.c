/* The records of a source's Fetch response: whatever is taken must be fit for an import. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "services/mirror/batches.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void take(const uint8_t *data, size_t size, bool repairs_checksums, struct log_tip *tip)
{
    uint8_t *records = memcpy(memory_new(size), data, size);
    struct view rest = {records, size};
    struct view batch;
    struct batch_header header;
    while (repairs_checksums && batch_next(&rest, &batch, &header) == STATUS_OK) {
        batch_seal(records + (batch.data - records), batch.length, &header);
    }
    int64_t end = tip->next_offset;
    enum batches_fault fault = batches_take(records, size, tip, &rest);
    assert(fault == BATCHES_VALID || rest.length == 0);
    while (batch_next(&rest, &batch, &header) == STATUS_OK) {
        enum status status = batch_validate(batch, &header);
        assert(status == STATUS_OK && header.base_offset >= end);
        assert(header.producer_id < 0 || header.producer_id >= MIRROR_PRODUCER_ID_BASE);
        end = batch_last_offset(&header) + 1;
    }
    assert(rest.length == 0 && end == tip->next_offset);
    free(records);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct log_tip tip = {0};
    take(data, size, false, &tip);
    take(data, size, true, &tip);
    take(data, size, true, &tip);
    return 0;
}
