/* Request bodies that evhttp does not read. It would hold a whole body in memory before any login,
 * and reject a long one with an HTML page. So the header that announces such a body is hidden from
 * it, and the thread of the request reads the body from the socket. */
#ifndef OTTLA_FEATURES_HTTP_BODY_H
#define OTTLA_FEATURES_HTTP_BODY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"

struct evbuffer;

/* Lengths of a body beside a number of bytes. */
enum { BODY_CHUNKED = -1, BODY_INVALID = -2 };

/* The head of a request, so far. It starts zeroed. */
struct http_head {
    int64_t body_length; /* of a hidden body; 0: none */
    bool has_length;
    bool has_ended;
};

/* Call it whenever `input` has grown, before evhttp reads it. Hides a Content-Length from
 * `min_bytes` on, and with 0 also a Transfer-Encoding. */
void http_head_scan(struct http_head *head, struct evbuffer *input, int64_t min_bytes);

enum body_result {
    BODY_MORE,   /* it has appended bytes */
    BODY_END,    /* it may have, too */
    BODY_IDLE,   /* none have come in time */
    BODY_BROKEN, /* the connection has ended, or the framing is invalid */
};

enum chunk_part { CHUNK_SIZE, CHUNK_DATA_END, CHUNK_TRAILER };

struct body_reader {
    int64_t length;         /* as in the head */
    int fd;                 /* owned and non-blocking; -1 if `received` has the whole body */
    bool owes_continue;     /* the client waits for status 100 */
    struct buffer received; /* from the socket; after the end, bytes of the next request */
    size_t taken_bytes;     /* of that */

    uint64_t left_bytes;  /* of the body or the chunk */
    enum chunk_part part; /* that follows them */
    size_t trailer_bytes;
    bool has_ended;
};

/* Appends up to `max_bytes` of the body. It waits only if it has nothing to append. */
enum body_result body_read(struct body_reader *reader, struct buffer *body, size_t max_bytes,
                           int wait_ms);

/* Closes the descriptor too. */
void body_reader_free(struct body_reader *reader);

#endif
