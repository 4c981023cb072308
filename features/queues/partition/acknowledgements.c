/* The checks of a member's acknowledgements. They change nothing. */
#include <string.h>

#include "features/queues/partition/partition.h"

bool share_acknowledgements_are_valid(const struct SHARE_ACKNOWLEDGEMENT *batches, int32_t count,
                                      bool has_renewals)
{
    for (int32_t i = 0; i < count; i++) {
        const struct SHARE_ACKNOWLEDGEMENT *batch = &batches[i];
        int32_t types = batch->acknowledge_types_count;
        if (batch->first_offset < 0 || batch->first_offset > batch->last_offset ||
            (i > 0 && batch->first_offset < batch[-1].last_offset) || types < 1 ||
            (types > 1 && batch->last_offset - batch->first_offset != types - 1)) {
            return false;
        }
        for (int32_t t = 0; t < types; t++) {
            int8_t type = batch->acknowledge_types[t];
            if (type < SHARE_GAP || type > (has_renewals ? SHARE_RENEW : SHARE_REJECT)) {
                return false;
            }
        }
    }
    return true;
}

static enum kafka_error check_batch(const struct share_partition *partition, uint64_t holder,
                                    const struct SHARE_ACKNOWLEDGEMENT *batch, const char **message)
{
    if (batch->last_offset < share_partition_start_offset(partition)) {
        return KAFKA_NONE;
    }
    if (partition->run_count > 1 &&
        batch->last_offset >= partition->runs[partition->run_count - 1].first) {
        *message = "The offsets are past the acquired records.";
        return KAFKA_INVALID_REQUEST;
    }
    for (size_t i = (size_t)(share_partition_run(partition, batch->first_offset) - partition->runs);
         i < partition->run_count && partition->runs[i].first <= batch->last_offset; i++) {
        if (partition->runs[i].holder != holder && !partition->runs[i].is_skipped) {
            *message = "The member does not hold the record. Its lock may have expired.";
            return KAFKA_INVALID_RECORD_STATE;
        }
    }
    if (!partition->settings.may_renew &&
        memchr(batch->acknowledge_types, SHARE_RENEW, (size_t)batch->acknowledge_types_count)) {
        *message = "The group has share.renew.acknowledge.enable=false.";
        return KAFKA_INVALID_RECORD_STATE;
    }
    return KAFKA_NONE;
}

enum kafka_error share_acknowledgements_check(const struct share_partition *partition,
                                              uint64_t holder,
                                              const struct SHARE_ACKNOWLEDGEMENT *batches,
                                              int32_t count, const char **message)
{
    for (int32_t i = 0; i < count; i++) {
        enum kafka_error error = check_batch(partition, holder, &batches[i], message);
        if (error == KAFKA_NONE && i > 0 && batches[i].first_offset == batches[i - 1].last_offset &&
            batches[i].first_offset >= share_partition_start_offset(partition)) {
            *message = "The request acknowledges a record twice.";
            error = KAFKA_INVALID_RECORD_STATE;
        }
        if (error != KAFKA_NONE) {
            return error;
        }
    }
    return KAFKA_NONE;
}
