/* PAYLOAD_MULTI: one Raft entry with changes to several logs of a partition, which therefore commit
 * together. Each change is applied idempotently by offset, so recovery can complete an entry of
 * which only some logs were synced. */
#ifndef OTTLA_BROKER_REPLICA_DELAY_MULTI_ENTRY_H
#define OTTLA_BROKER_REPLICA_DELAY_MULTI_ENTRY_H

#include "broker/replica/delay/delay_store.h"

struct multi_change {
    enum log_role role;
    enum payload_kind kind; /* PAYLOAD_BATCH or PAYLOAD_LOG_START */
    struct view body;       /* as in an entry of that kind */
};

/* The parts of an entry, for each log. */
struct multi_entry {
    struct view batches[LOG_ROLES];   /* at most one for LOG_RECORDS */
    int64_t start_offsets[LOG_ROLES]; /* 0: unchanged */
};

/* Gives the batches their offsets and proposes a copy. The partition must have a store. */
MUST_USE enum raft_result multi_entry_propose(struct partition *partition,
                                              const struct multi_entry *entry,
                                              struct proposal *proposal);

/* Takes the next change off the body of an entry. STATUS_NOT_FOUND at its end, and STATUS_CORRUPT
 * if it is malformed. */
MUST_USE enum status multi_entry_next(struct view *body, struct multi_change *change);

/* Applies a committed entry. */
MUST_USE enum status multi_entry_apply(struct partition *partition, struct slice body,
                                       int64_t now_ms);

/* The first batch that a payload of any kind has for a log of its partition; empty if none. */
struct view payload_batch(struct view payload, enum log_role role);

#endif
