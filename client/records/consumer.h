/* A consumer, with or without a classic consumer group.
 *
 * It has no thread: heartbeats and commits happen inside consumer_poll, which commits the records
 * that consumer_next has returned before. Retriable errors are retried without a time limit. A
 * function that fails leaves the reason in client_failure(). */
#ifndef OTTLA_CLIENT_RECORDS_CONSUMER_H
#define OTTLA_CLIENT_RECORDS_CONSUMER_H

#include "client/records/fetcher.h"

struct consumer;

/* Its strings must outlive the consumer. */
struct subscription {
    struct strings topics;
    const char *pattern; /* in place of the topics; null: none */
    int32_t partition;   /* only this one, without a group; -1: all */
    int64_t offset;      /* where to start in that partition; -1: by auto.offset.reset */
    bool stops_at_end;   /* reads only the records that exist when a partition is assigned */
    /* In place of `offset`, one for each partition, or -1. May be null. */
    int64_t (*start_of)(const void *context, const char *topic, int32_t partition);
    const void *context;
};

/* Connects on first use. */
struct consumer *consumer_new(struct client *client, const struct consumer_settings *settings,
                              const struct subscription *subscription);

/* Serves the network until a Fetch response has arrived, the end is reached or the deadline has
 * passed. The previous response must have been read to its end. */
MUST_USE bool consumer_poll(struct consumer *consumer, uint64_t deadline);

/* As fetcher_next. The record is valid until the next call on the consumer. */
MUST_USE enum status consumer_next(struct consumer *consumer, struct consumed *consumed);

/* With `stops_at_end`, whether all assigned partitions have been read. */
bool consumer_is_at_end(const struct consumer *consumer);

/* The time spent so far in joining the group. */
uint64_t consumer_rebalance_ms(const struct consumer *consumer);

/* Commits if asked to and the settings allow it, leaves the group and frees the consumer. False if
 * the commit failed. */
MUST_USE bool consumer_close(struct consumer *consumer, bool commits);

#endif
