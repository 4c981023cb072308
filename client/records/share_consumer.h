/* A member of a share group (KIP-932) that consumes one topic.
 *
 * It has no thread: heartbeats and acknowledgements are sent inside share_consumer_poll. Retriable
 * errors are retried without a time limit. A function that fails leaves the reason in
 * client_failure(). An acknowledgement that fails is a warning on stderr, and its record is
 * delivered again. */
#ifndef OTTLA_CLIENT_RECORDS_SHARE_CONSUMER_H
#define OTTLA_CLIENT_RECORDS_SHARE_CONSUMER_H

#include "client/records/fetcher.h"
#include "client/records/share_session.h"

struct share_consumer;

/* The strings must outlive the consumer. Connects on first use. */
struct share_consumer *share_consumer_new(struct client *client,
                                          const struct share_settings *settings, const char *topic);

/* Serves the network until a ShareFetch response has arrived or the deadline has passed. New
 * requests ask for at most `max_records`. The previous response must have been read to its end. */
MUST_USE bool share_consumer_poll(struct share_consumer *consumer, int32_t max_records,
                                  uint64_t deadline);

/* The next acquired record, valid until the next call; otherwise as fetcher_next. */
MUST_USE enum status share_consumer_next(struct share_consumer *consumer,
                                         struct consumed *consumed);

/* Sets the outcome of the record that share_consumer_next returned last. */
void share_consumer_acknowledge(struct share_consumer *consumer, enum share_outcome outcome);

/* Closes the sessions, with the acknowledgements since the last poll if `acknowledges`, leaves the
 * group and frees the consumer. The brokers release all other records. */
void share_consumer_close(struct share_consumer *consumer, bool acknowledges);

#endif
