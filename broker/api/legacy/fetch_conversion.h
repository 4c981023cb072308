/* Down-conversion for Fetch v0 to v3, on the request's origin shard.
 *
 * A shard converts one response at a time, a bounded amount in each turn of its loop. Converted
 * bytes count against a limit until they are sent. A partition whose batches yield no message, such
 * as transaction markers, is read again behind them: a legacy consumer cannot skip them itself.
 */
#ifndef OTTLA_BROKER_API_LEGACY_FETCH_CONVERSION_H
#define OTTLA_BROKER_API_LEGACY_FETCH_CONVERSION_H

#include <stdbool.h>
#include <stddef.h>

struct evbuffer;
struct fetch;
struct fetch_part;
struct shard;

/* Before this version a Fetch has no response limit, and its partition limits are hard (KIP-74). */
enum { FETCH_SOFT_LIMIT_VERSION = 3 };

/* Sets fetch->conversion. `done` gets true if a fetch offset has advanced, and the partitions must
 * be read again and converted once more. */
void fetch_conversion_open(struct fetch *fetch,
                           void (*done)(struct fetch *fetch, bool reads_again));

/* Converts the reads of the partitions that have no messages yet. `done` may run before this
 * returns. */
void fetch_conversion_start(struct fetch *fetch);

/* The client is gone. True if a conversion was pending: then `done` has run. */
bool fetch_conversion_cancel(struct fetch *fetch);

/* The size of the partition's message set. */
size_t fetch_conversion_bytes(const struct fetch_part *part);

/* Moves the partition's message set, which is not empty, to the output. */
void fetch_conversion_send(const struct fetch_part *part, struct evbuffer *out);

/* Releases the message sets that were not sent. */
void fetch_conversion_release(struct fetch *fetch);

/* Releases shard->converter, after the connections of all shards are closed. */
void fetch_converter_close(struct shard *shard);

#endif
