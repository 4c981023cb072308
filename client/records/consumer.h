/* A consumer, with or without a classic consumer group.
 *
 * It has no thread: heartbeats and commits happen inside consumer_poll, which commits the records
 * that consumer_next has returned before. Retriable errors are retried without a time limit. A
 * function that fails leaves the reason in client_failure(). */
#ifndef OTTLA_CLIENT_RECORDS_CONSUMER_H
#define OTTLA_CLIENT_RECORDS_CONSUMER_H

#include "client/records/fetcher.h"

struct consumer;
struct membership;

/* Its strings must outlive the consumer. */
struct subscription {
    struct strings topics;
    const char *pattern; /* in place of the topics; null: none */
    int32_t partition;   /* only this one, without a group; -1: all */
    int64_t offset;      /* where to start in that partition; -1: by auto.offset.reset */
    bool stops_at_end;   /* reads only the records that exist when a partition is assigned */
    /* With `stops_at_end`: these partitions end at their `end` at the latest. May be null. */
    const struct assignment *limits;
    /* In place of `offset`, one for each partition, or -1. May be null. */
    int64_t (*start_of)(const void *context, const char *topic, int32_t partition);
    const void *context;
    /* Only these partitions of the topics. It uses the group's offsets, but does not join. */
    const struct assignment *manual;
    /* Without a group: only these partitions, each from its position to its end. May be null. */
    const struct assignment *ranges;
};

/* Connects on first use. */
struct consumer *consumer_new(struct client *client, const struct consumer_settings *settings,
                              const struct subscription *subscription);

/* Serves the network until a Fetch response has arrived, the end is reached or the deadline has
 * passed. The previous response must have been read to its end. */
MUST_USE bool consumer_poll(struct consumer *consumer, uint64_t deadline);

/* As fetcher_next. The record is valid until the next call on the consumer. */
MUST_USE enum status consumer_next(struct consumer *consumer, struct consumed *consumed);

/* For a consumer that is read only now and then, these two replace consumer_poll. The first does
 * what is due besides fetching, and retries until the deadline. The second neither commits nor
 * rebalances, and returns at once while the membership has `needs_join`. */
MUST_USE bool consumer_maintain(struct consumer *consumer, uint64_t deadline);
MUST_USE bool consumer_fetch(struct consumer *consumer, uint64_t deadline);

/* Only sends a heartbeat that is due. A rebalance waits, so positions can still be committed. */
void consumer_keep_alive(struct consumer *consumer, uint64_t deadline);

/* Replaces the subscription. A member of a group cannot change to a manual one. */
void consumer_subscribe(struct consumer *consumer, const struct subscription *subscription);

/* The names of the topics that the subscription covered at the last Metadata response. */
struct strings consumer_topics(const struct consumer *consumer);

/* Its parts, for seeks, explicit commits and the size of fetches. */
struct fetcher *consumer_fetcher(struct consumer *consumer);
struct membership *consumer_membership(struct consumer *consumer);
struct consumer_settings *consumer_settings_of(struct consumer *consumer);

/* Its memory, without the client and the records. */
size_t consumer_memory_bytes(const struct consumer *consumer);

/* With `stops_at_end`, whether all assigned partitions have been read. */
bool consumer_is_at_end(const struct consumer *consumer);

/* The time spent so far in joining the group. */
uint64_t consumer_rebalance_ms(const struct consumer *consumer);

/* Commits if asked to and the settings allow it, leaves the group and frees the consumer. False if
 * the commit failed. */
MUST_USE bool consumer_close(struct consumer *consumer, bool commits);

#endif
