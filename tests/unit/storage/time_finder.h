/* A batch_finder without a bound on its work, for tests of a log without a broker. */
#ifndef OTTLA_TESTS_UNIT_STORAGE_TIME_FINDER_H
#define OTTLA_TESTS_UNIT_STORAGE_TIME_FINDER_H

#include "protocol/record_cursor.h"
#include "storage/partition_log.h"

static enum status find_at_once(struct batch_finder *finder, struct view batch,
                                const struct batch_header *header, struct log_time_offset *wanted)
{
    struct record_cursor cursor = {0};
    struct record record;
    enum status status;
    (void)finder;
    record_cursor_start(&cursor, batch, header);
    while ((status = record_cursor_next(&cursor, NULL, &record)) == STATUS_OK) {
        if (record.offset >= wanted->offset && record.timestamp >= wanted->timestamp_ms) {
            *wanted =
                (struct log_time_offset){record.offset, record.timestamp, header->leader_epoch};
            break;
        }
    }
    record_cursor_free(&cursor);
    return status == STATUS_OK || status == STATUS_NOT_FOUND ? status : STATUS_CORRUPT;
}

static struct batch_finder time_finder = {find_at_once};

#endif
