/* Reads of a replica's records, offsets and leader epochs, for Fetch, ShareFetch, dead letters and
 * MQTT. A read chooses the tier, waits for page cache misses and downloads, and reports a corrupt
 * or unreadable log, so that another replica becomes the leader.
 *
 * Read only after partition_error or one of the errors below has passed. A pending read keeps no
 * pointer to the partition: when it is woken, the caller looks the partition up again and repeats
 * the read, or cancels the reader. See replicas.h for threads and buffers. */
#ifndef OTTLA_BROKER_REPLICA_READ_H
#define OTTLA_BROKER_REPLICA_READ_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/list.h"
#include "broker/replica/replicas.h"
#include "protocol/gaps.h"
#include "protocol/record_cursor.h"
#include "storage/log_prefetch.h"
#include "storage/page_reuse.h"
#include "storage/partition_log.h"

/* ---- Permission ----------------------------------------------------------------------------- */

/* Like partition_error, but a follower that hears its leader may serve too (KIP-392). */
int16_t partition_follower_error(const struct partition *partition);

/* The error for a reader that knows this leader epoch, or -1 (KIP-320). As in Kafka, a follower
 * reports a wrong epoch rather than that it does not lead. */
int16_t partition_read_error(const struct partition *partition, int32_t epoch,
                             bool allows_follower);

/* Whether the replica has Raft entries that it has not applied, so its log may soon be longer. */
bool partition_lags(const struct partition *partition);

/* On the leader: a caught-up follower in that rack that surely has the offset, or -1. */
int32_t replica_in_rack(const struct partition *partition, struct view rack, int64_t offset);

/* ---- Holds on the leadership ----------------------------------------------------------------- */

/* A planned leadership transfer waits for a reader's hold. It runs the partition's watches first,
 * and the holder then releases within this time. An election or a failure waits for nobody. */
enum { TRANSFER_MAX_HOLD_MS = 4000 };

/* On the leader. A hold ends with its leader epoch. */
void transfer_hold(struct partition *partition);

/* Releases a hold of that epoch. `partition` may be null. */
void transfer_release(struct partition *partition, int32_t epoch);

/* The monotonic time since which a planned transfer is waiting or in progress; 0: there is none. */
uint64_t transfer_planned_ms(const struct partition *partition);

/* ---- Offsets and epochs --------------------------------------------------------------------- */

/* The values are those of Kafka's protocol. */
enum isolation_level { READ_UNCOMMITTED = 0, READ_COMMITTED = 1 };

/* Whether the replica exists and has an open log, which the functions below require.
 * `partition` may be null. */
bool replica_is_open(const struct partition *partition);

/* The log start offset, over both tiers. */
int64_t partition_start_offset(const struct partition *partition);

/* The first offset on this node's disk. */
int64_t replica_local_start(const struct partition *partition);

/* The high watermark, or the last stable offset for READ_COMMITTED. */
int64_t replica_end(const struct partition *partition, enum isolation_level isolation);

/* The same without cached records, whose sync it starts; the partition's watches run at its end.
 * For readers that store a position without a leader epoch: if a power failure took those records,
 * they would skip the ones that get their offsets. */
int64_t replica_synced_end(const struct partition *partition, enum isolation_level isolation);

/* The size of the local segments. */
uint64_t replica_local_bytes(const struct partition *partition);

/* An estimate of the bytes from this offset to the end, in both tiers. The offset's segment counts
 * whole if it is remote or not in the page cache. */
uint64_t replica_bytes_from(const struct partition *partition, int64_t offset);

/* The number of local segments. */
size_t replica_segment_count(const struct partition *partition);

/* A local segment; index 0 is the oldest. */
struct log_segment_info replica_segment(const struct partition *partition, size_t index);

/* The offset below which the log is compacted. */
int64_t replica_clean_offset(const struct partition *partition);

/* The offset below which the cleaner may have removed tombstones and markers. */
int64_t replica_cleanable_offset(const struct partition *partition);

/* The producer state; never null. */
const struct producer_state *replica_producers(const struct partition *partition);

/* The leader epoch, which is the Raft term. */
int32_t partition_epoch(const struct partition *partition);

/* The latest lost tail that the partition's log records. The metadata may lack it yet. */
struct lost_tail partition_last_lost_tail(const struct partition *partition);

/* The largest epoch up to `epoch`, and where the next one begins or the log ends. A leader knows
 * every epoch up to its own, with or without records. Both are -1 if the epoch is unknown. */
struct log_epoch_end partition_epoch_end(const struct partition *partition, int32_t epoch);

/* The end offset of the remote segments; 0 without any. */
int64_t partition_remote_end(const struct partition *partition);

/* The leader epoch of the batch at this offset, in either tier; -1 if it is unknown. */
int32_t partition_epoch_at(const struct partition *partition, int64_t offset);

/* ---- Records -------------------------------------------------------------------------------- */

/* The wait for a partition's next record, the end of its leadership or its failure. */
struct watch {
    struct list_link link;             /* list_remove cancels the wait */
    void (*wake)(struct watch *watch); /* runs once, after the watch has left the list */
};

/* Starts that wait. */
void partition_watch(struct partition *partition, struct watch *watch);

enum read_outcome {
    READ_OK,
    READ_PENDING, /* the reader's callback runs once, and never inside the read */
    READ_FAILED,
};

/* The state of one read across its attempts. Start it zeroed, with `wake` set. It can be reused. */
struct replica_reader {
    void (*wake)(struct replica_reader *reader);
    /* The read is pending, and the wait has no bound because it is for the remote store. A caller
     * with a deadline or with other partitions to serve cancels it; the download continues. */
    bool is_slow;
    /* The Kafka error of READ_FAILED. A slow read has one while its download fails. */
    int16_t error;

    /* Private. */
    struct log_prefetch prefetch;
    struct watch download;  /* or the next attempt of a batch_reader */
    int64_t searched_below; /* a pending lookup by time has no result below this offset */
};

/* One batch of a result. */
struct read_batch {
    int64_t first_offset;
    int64_t last_offset;
    size_t end_position; /* the result's bytes up to the end of this batch */
    bool is_hidden;      /* it is empty, a control batch, or aborted under READ_COMMITTED */
    const struct batch_header *header; /* valid during the callback */
};

struct read_request {
    int64_t offset;
    enum isolation_level isolation;
    size_t max_bytes;
    bool whole_first; /* the first batch may exceed max_bytes */
    int64_t below;    /* if above 0, only the first batch may start at or above it */

    /* If set, it gets every batch; only headers are read. Discard them unless the read is OK. */
    void (*each)(void *context, const struct read_batch *batch);
    void *context;

    uintptr_t consumer; /* its id for storage/page_reuse.h; 0: the broker reads for itself */
};

/* It must not be moved. A zeroed result is empty. */
struct read_result {
    struct log_read batches; /* references to memory, or a file range for sendfile */
    /* For READ_COMMITTED without `each`: struct fetch_response_aborted_transaction, sorted by
     * first offset. */
    struct buffer aborted;
};

/* Reads whole batches into an empty result, from the one that has the offset or else the next one.
 * The result stays empty unless the outcome is READ_OK. With `whole_first`, READ_OK without batches
 * means that there are none up to replica_end.
 *
 * The errors are OFFSET_OUT_OF_RANGE, KAFKA_STORAGE_ERROR, and CORRUPT_MESSAGE for a corrupt range
 * of a sole replica. On a follower, an offset that is only in the remote tier is out of range. */
MUST_USE enum read_outcome replica_read(struct replica_reader *reader, struct partition *partition,
                                        const struct read_request *request,
                                        struct read_result *result);

/* Empties the result. From any thread. */
void read_result_release(struct read_result *result);

/* The result for a caller that decodes the records itself. */
struct read_copy {
    struct buffer batches; /* verified, and without hidden ones; the caller frees it */
    int64_t next_offset;   /* where the next read starts */
};

/* replica_read into an empty copy, which changes only with READ_OK. The request must have
 * `whole_first`. */
MUST_USE enum read_outcome replica_read_copy(struct replica_reader *reader,
                                             struct partition *partition,
                                             const struct read_request *request,
                                             struct read_copy *copy);

/* The place of one batch in a result. */
struct read_span {
    int64_t base_offset;
    size_t position;
    size_t length;
};

/* Appends a verified copy of one batch of a result that has just been read, without a wait. */
MUST_USE enum read_outcome replica_copy_batch(struct replica_reader *reader,
                                              struct partition *partition,
                                              const struct read_result *result,
                                              struct read_span batch, struct buffer *out);

enum { READ_MAX_TIMESTAMP = -3 };

/* On the leader: finds the first record at or after a timestamp, or the first with the largest one
 * for READ_MAX_TIMESTAMP. Its offset is -1 if there is none. The error is KAFKA_STORAGE_ERROR. */
MUST_USE enum read_outcome replica_find_time(struct replica_reader *reader,
                                             struct partition *partition, int64_t timestamp_ms,
                                             struct log_time_offset *found);

/* The first record at or after an offset that is neither a marker nor aborted. */
struct record_age {
    int64_t age_ms;      /* 0 if there is none or it is from the future; -1: unknown */
    int64_t producer_id; /* of the batch at exactly that offset, else ANY_PRODUCER_ID */
    /* The producer of the open transaction that keeps that record from read_committed readers at
     * this offset; else -1. */
    int64_t holder_id;
};

/* On the leader: finds that record's age from batch headers, with bounded work. A record that is
 * only in the remote tier gets the age of its segment's newest one, without a download. `age` is
 * set with READ_OK. */
MUST_USE enum read_outcome replica_record_age(struct replica_reader *reader,
                                              struct partition *partition, int64_t offset,
                                              struct record_age *age);

/* On the leader: moves an offset past the markers and aborted batches at it, with bounded work and
 * only in the local log. */
MUST_USE enum read_outcome replica_skip_hidden(struct replica_reader *reader,
                                               struct partition *partition, int64_t *offset);

struct describe_ages_response_age;

struct fetch_note {
    int64_t reader;      /* reader_id of protocol/steering.h */
    uint64_t connection; /* tells the consumers apart that have one id */
    uint64_t started_ns; /* of the request, which may read several times */
    int64_t offset;
    int64_t next_offset; /* behind the records that it got */
};

/* Keeps a consumer's position. Beyond AGES_MAX_READERS, the least recent one is forgotten. */
void replica_note_fetch(struct partition *partition, struct fetch_note note);

/* Why the log starts where it does. */
struct deletions replica_deletions(const struct partition *partition);

/* Fills the log's range, and `age->readers` and `age->deletions`, which have room for their max. */
void replica_describe_readers(const struct partition *partition,
                              struct describe_ages_response_age *age);

/* Whether the reader's callback is yet to run. */
bool replica_reader_is_pending(const struct replica_reader *reader);

/* Abandons a read that is pending or was woken. Safe on an idle reader. */
void replica_reader_cancel(struct replica_reader *reader);

/* The state of a replica at a read, for a caller that starts to wait later. */
struct read_mark {
    bool is_slow;
    uint64_t progress;
};

/* The mark of a read that has just returned. `is_slow` is that of its reader. */
struct read_mark replica_mark(const struct partition *partition, bool is_slow);

/* Wakes the watch when the marked read may get further, and inside this call if it already may.
 * list_remove cancels it. */
void replica_watch(struct partition *partition, struct read_mark mark, struct watch *watch);

/* A read of a file range has failed after its replica_read, on any shard. The group's leader then
 * transfers its leadership. */
void unread_tell(struct shard *from, uint64_t group, enum status status);

/* ---- Records -------------------------------------------------------------------------------- */

/* A record may lie behind a gigabyte of others in its compressed batch, so an event loop looks for
 * it in attempts of bounded work. One that does not reach it leaves its cursor with the shard, as a
 * bookmark, and the caller repeats the read in a later turn. A shard has one bookmark, so these
 * reads take turns and their memory is bounded. */

/* The time from STATUS_BUSY until the next attempt. */
enum { BATCH_READER_RETRY_MS = 1 };

/* One attempt. Set the first four fields, and zero the others. */
struct batch_reader {
    struct shard *shard;
    struct uuid topic_id;
    int32_t partition;
    size_t max_record_bytes; /* as in record_cursor.h */

    struct record record; /* the result, valid until the next call */
    struct record_cursor cursor;

    /* Private. */
    enum status status;   /* of the cursor's latest read */
    int64_t offset;       /* each record that the cursor has passed is below this */
    int64_t timestamp_ms; /* or older than this */
    int64_t credit;
    bool has_credit;
};

/* Finds the first record of the batch that is at or after both the offset and the timestamp. Within
 * a batch, neither may fall from one call to the next. The results are those of record_cursor_next.
 * After STATUS_BUSY, end the attempt. */
MUST_USE enum status batch_reader_find(struct batch_reader *reader, struct view batch,
                                       const struct batch_header *header, int64_t offset,
                                       int64_t timestamp_ms);

/* Ends the attempt. The cursor becomes the shard's bookmark, or is released. */
void batch_reader_end(struct batch_reader *reader);

/* After STATUS_BUSY: makes the read pending until it is time for the next attempt. */
void batch_reader_wait(struct shard *shard, struct replica_reader *waiter);

/* The state of a shard. */
struct batch_bookmark *batch_bookmark_new(void);
void batch_bookmark_free(struct batch_bookmark *bookmark);

#endif
