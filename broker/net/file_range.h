/* Ranges of files that wait in a connection's output, and what happens when one cannot be read.
 *
 * The kernel reads a range only when it sends it (sendfile), in the middle of an answer: the
 * connection has to end then, and the range's callback is told the file and the position. For a TLS
 * connection the range is read into memory at once, and a failure ends it in the same way.
 */
#ifndef OTTLA_BROKER_NET_FILE_RANGE_H
#define OTTLA_BROKER_NET_FILE_RANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct connection;
struct file;

/* A read that failed while a range was being sent. */
struct file_range_error {
    struct connection *connection;
    const struct file *file;
    uint64_t position;
    int error;                   /* errno; 0: the file ends there */
    uint64_t tag;                /* as given to file_range_add */
};

/* Adds a range of the file to what the connection sends; takes a reference. The file has a
 * descriptor. */
void file_range_add(struct connection *connection, struct file *file, uint64_t position,
                    size_t length, void (*on_read_error)(const struct file_range_error *failure),
                    uint64_t tag);

/* Writing has failed with this error, or 0 when nothing was left to be read. Whether that was for
 * the file and not for the socket; then the range's on_read_error has run. */
bool file_range_failed(struct connection *connection, int error);

#endif
