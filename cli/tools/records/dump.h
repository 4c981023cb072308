/* The parts of kafka-dump-log. They print the contents of one file, and its faults on stderr. */
#ifndef OTTLA_CLI_TOOLS_RECORDS_DUMP_H
#define OTTLA_CLI_TOOLS_RECORDS_DUMP_H

#include "cli/records/internal_record.h"

struct dump_file {
    const char *path;
    const char *name; /* without the folder */
    int64_t base_offset;
    struct view bytes;
};

struct dump_settings {
    bool prints_records;
    bool prints_data;
    bool skips_record_metadata;
    enum internal_topic decoder;
    int64_t max_bytes; /* of a segment; -1: all */
    bool checks_sanity_only;
    bool verifies_only;
};

/* A segment or a KRaft snapshot. False if a batch's records cannot be read. */
bool dump_segment(const struct dump_file *file, const struct dump_settings *settings);

/* An offset index or a time index, checked against its segment. False if its size is impossible. */
bool dump_offset_index(const struct dump_file *file, struct view segment,
                       const struct dump_settings *settings);
bool dump_time_index(const struct dump_file *file, struct view segment,
                     const struct dump_settings *settings);

/* The aborted transactions of a segment. False if its size is impossible. */
bool dump_transaction_index(const struct dump_file *file);

/* A producer state snapshot. */
void dump_producer_snapshot(const struct dump_file *file);

#endif
