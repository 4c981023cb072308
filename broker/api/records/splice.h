/* Adds the batches of a log read to a response, from memory or files, without a copy. */
#ifndef OTTLA_BROKER_API_RECORDS_SPLICE_H
#define OTTLA_BROKER_API_RECORDS_SPLICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct connection;
struct log_read;

/* Appends `length` bytes of the read, after its first `skip`, to the connection's output. A later
 * read error drops the connection, and is reported to the partition group. */
void splice_log_read(struct connection *connection, const struct log_read *read, size_t skip,
                     size_t length, uint64_t group_id);

/* Whether the batches would stay in memory until they are sent, and not in their file. */
bool splice_takes_memory(const struct connection *connection, const struct log_read *read);

#endif
