/* Writes the records of a replay in their order within each partition, where none follows one that
 * is rejected. Other partitions may have later ones by then. */
#ifndef OTTLA_CLIENT_ADMIN_REPLAY_WRITER_H
#define OTTLA_CLIENT_ADMIN_REPLAY_WRITER_H

#include "client/admin/replay_ledger.h"
#include "client/records/dead_letter.h"
#include "client/records/producer.h"

struct replayed_record {
    struct record record;
    int32_t partition;                         /* -1: the producer's choice */
    const struct dead_letter_dialect *dropped; /* its headers are left out; may be null */
    int64_t letter_offset;
    bool is_copy;

    /* The writer's. */
    const char *topic;
    size_t bytes;
    bool is_written;
};

struct replay_writer {
    int64_t written; /* acknowledged records */
    int64_t copies;  /* among them */
    int64_t failed;  /* the lowest letter_offset that could not be written; else -1 */
    struct offset_ranges written_later; /* those above it that were written */

    /* Private. */
    struct client *client;
    struct producer_settings settings;
    struct producer *producer; /* null before the first record, and after a failure */
    const char *topic;
    struct arena arena;
    struct {
        struct replayed_record *items;
        int32_t count;
    } pending;
    size_t pending_bytes;
    struct last_failure undelivered; /* code 0: every batch was acknowledged */
    uint64_t undelivered_tag;
};

/* replay_writer_free releases the writer, and drops the records that were not flushed. */
void replay_writer_init(struct replay_writer *writer, struct client *client,
                        struct producer_settings settings);
void replay_writer_free(struct replay_writer *writer);

/* Writes the record now, or keeps a copy for later. The topic's name must outlive the writer. After
 * a failure, the reason is the client's, and no record may be added. */
MUST_USE bool replay_writer_add(struct replay_writer *writer, const char *topic,
                                struct replayed_record record);

/* Writes the records that were kept. */
MUST_USE bool replay_writer_flush(struct replay_writer *writer);

#endif
