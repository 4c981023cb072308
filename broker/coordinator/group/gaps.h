/* The account of what consumer groups have missed (docs/internals/coordinators.md#gaps).
 *
 * A coordinator sees only commits, and a partition's leader only fetches. The host queues a check
 * for each change of an offset, asks the leader about its log and its readers, and hands both to
 * gaps_judge. Only what those prove becomes a gap. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_GAPS_H
#define OTTLA_BROKER_COORDINATOR_GROUP_GAPS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/uuid.h"
#include "protocol/gaps.h"

struct coordinator;
struct describe_ages_response_age;
struct request_context;

enum gap_event {
    GAP_EVENT_NONE,     /* the offset has not changed */
    GAP_EVENT_COMMIT,   /* by a member, or in a transaction */
    GAP_EVENT_ASSIGNED, /* by a consumer that assigns its partitions itself */
    GAP_EVENT_OUTSIDER, /* by such a consumer, or by an admin tool */
    GAP_EVENT_RESET,
    GAP_EVENT_EXPIRY,
    GAP_EVENT_EVICTION,
};

struct gap_check {
    struct gap_key key;
    struct view topic;
    enum gap_event event;
    int64_t previous;  /* the offset before the event; -1: none */
    int64_t offset;    /* after it, likewise */
    int64_t reader;    /* the reader_id of the client that has committed */
    struct view actor; /* that client in words, for a reset */
};

/* The accounts of a coordinator. They change before their records are committed. */
struct gap_accounts {
    struct gap_entry *entries; /* hash by record key, least recently changed first */
    struct list dirty;
};

/* Applies a record of the log. False if it is of another type. */
bool gaps_replay(struct coordinator *coordinator, struct view key, struct view value);

/* Whether the group has an account in this partition. */
bool gaps_exist(const struct coordinator *coordinator, const struct gap_key *key);

/* Updates the account. `age` is the leader's response, which is newer than the event. */
void gaps_judge(struct coordinator *coordinator, const struct gap_check *check,
                const struct describe_ages_response_age *age, int64_t now_ms);

/* Deletes the account, if there is one. */
void gaps_delete(struct coordinator *coordinator, const struct gap_key *key);

/* Deletes the accounts of a deleted topic; with a null id, the old ones without an offset. */
void gaps_delete_unused(struct coordinator *coordinator, const struct uuid *topic_id);

/* Emits the changed accounts, if the host can store them. */
void gaps_flush(struct coordinator *coordinator);

/* Releases the accounts. */
void gaps_free_accounts(struct gap_accounts *accounts);

/* DescribeGaps. */
void gaps_handle_describe(const struct request_context *request, const void *message);

#endif
