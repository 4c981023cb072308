/* The node's account of the memory that clients leave in it, with a share for each kind
 * (docs/internals/memory.md).
 *
 * The owners of that memory count it, and ask before a client adds more. One rule decides:
 *
 *   above half of the share   owners give back what they can, such as idle producers
 *   above the share           the clients that have made the most are slowed
 *   a quarter above it        all clients are slowed
 *
 * Each function runs on the thread of its `shard`. A node without an account admits everything.
 */
#ifndef OTTLA_BROKER_NET_CLIENTS_CLIENT_MEMORY_H
#define OTTLA_BROKER_NET_CLIENTS_CLIENT_MEMORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/view.h"

struct client_memory;
struct shard;

enum client_memory_kind {
    CLIENT_WAITING,   /* requests that wait, and those queued behind them */
    CLIENT_RESPONSES, /* records in unsent responses */
    CLIENT_SESSIONS,  /* fetch sessions, and the share partitions of leaders */
    CLIENT_PRODUCERS,
    CLIENT_GROUPS, /* members, offsets and share state, at their coordinators */
    CLIENT_TRANSACTIONS,
    CLIENT_KINDS
};

/* A client that is slowed in an operation without a retriable error is not read for this long. */
enum { CLIENT_PAUSE_MS = 100 };

/* The sender of a request. Those with equal users, hosts and stems of their ids are one client. */
struct client_origin {
    struct view user;
    struct view address; /* with the port */
    struct view client_id;
};

/* The bytes that count as one client's until they are returned. Zeroed: none. */
struct client_claim {
    uint64_t client;
    size_t bytes;
};

struct client_demand {
    enum client_memory_kind kind;
    size_t bytes;
    const struct client_origin *origin; /* null: they count as no client's */
    /* For memory that its owner returns. Without a claim, the client's count decays with time. */
    struct client_claim *claim;
    bool is_full;   /* a lower limit of the caller's is reached, so the share counts as full */
    bool is_member; /* of a group that exists; half of the last quarter is kept for those */
};

/* A client as logs and metrics name it; longer names are cut. */
struct client_label {
    char user[64];
    char host[48];
    char id_stem[64];
};

struct client_memory_figures {
    const char *kind;
    size_t used_bytes;
    size_t limit_bytes;
    uint64_t rejections;
    size_t top_bytes; /* of the client that has made the most; 0: none is known */
    struct client_label top;
};

/* Divides `budget_bytes` among the kinds. */
struct client_memory *client_memory_new(uint64_t budget_bytes, int shard_count);

/* Null is allowed. */
void client_memory_free(struct client_memory *memory);

/* Counts bytes, or returns them if negative, which another shard may do. Other shards see small
 * changes only after client_memory_tick. */
void client_memory_add(struct shard *shard, enum client_memory_kind kind, int64_t bytes);
void client_memory_tick(struct shard *shard);

/* The node's use and share. */
size_t client_memory_used(const struct shard *shard, enum client_memory_kind kind);
size_t client_memory_limit(const struct shard *shard, enum client_memory_kind kind);

/* Whether more than half of the share is in use. */
bool client_memory_is_tight(const struct shard *shard, enum client_memory_kind kind);

/* Whether the client may add the bytes, which the caller then counts. Logs a rejection. */
bool client_memory_admit(struct shard *shard, const struct client_demand *demand);

/* Ends the claim, and zeroes it. */
void client_memory_unclaim(struct shard *shard, enum client_memory_kind kind,
                           struct client_claim *claim);

/* Counts the partition groups of coordinators that the node has a replica of, and those that it
 * leads. The limit is the led part of the share, so that the state fits when it leads them all. */
void client_memory_host(struct shard *shard, enum client_memory_kind kind, int hosted, int led);

/* Stored state has been loaded. If it exceeds the share, the last quarter begins above it. */
void client_memory_loaded(struct shard *shard, enum client_memory_kind kind);

/* From any thread: the whole share, and the figures for metrics. */
size_t client_memory_share(const struct client_memory *memory, enum client_memory_kind kind);
struct client_memory_figures client_memory_sample(struct client_memory *memory,
                                                  enum client_memory_kind kind);

/* A client id up to its first word with a digit, which is usually a counter or a random part. */
struct view client_id_stem(struct view client_id);

#endif
