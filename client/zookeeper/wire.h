/* The part of ZooKeeper's client protocol that Ottla uses. A frame is a 32-bit length and that many
 * bytes; integers are big-endian, and bytes and strings have a 32-bit length, -1 for null. */
#ifndef OTTLA_CLIENT_ZOOKEEPER_WIRE_H
#define OTTLA_CLIENT_ZOOKEEPER_WIRE_H

#include "base/buffer.h"

enum {
    WIRE_FRAME_MAX_BYTES = 1024 * 1024, /* ZooKeeper's default jute.maxbuffer */
    WIRE_PASSWORD_BYTES = 16,
    WIRE_STAT_BYTES = 68,
    WIRE_STAT_VERSION_AT = 32,
    WIRE_XID_EVENT = -1,
};

enum wire_operation {
    WIRE_CREATE = 1,
    WIRE_EXISTS = 3,
    WIRE_GET_DATA = 4,
    WIRE_SET_DATA = 5,
    WIRE_SET_ACL = 7,
    WIRE_GET_CHILDREN = 8,
    WIRE_SYNC = 9,
    WIRE_PING = 11,
    WIRE_SASL = 102,
    WIRE_CLOSE = -11,
};

enum wire_error {
    WIRE_OK = 0,
    WIRE_UNIMPLEMENTED = -6,
    WIRE_BAD_ARGUMENTS = -8,
    WIRE_NO_NODE = -101,
    WIRE_NO_AUTH = -102,
    WIRE_BAD_VERSION = -103,
    WIRE_NODE_EXISTS = -110,
    WIRE_AUTH_FAILED = -115,
    WIRE_LOGIN_REQUIRED = -124,
};

/* A read past the end sets `is_short` and returns zero or the empty view. */
struct wire_reader {
    struct view rest;
    bool is_short;
};

/* Each takes the next field; null bytes read as empty. */
struct view wire_take(struct wire_reader *reader, size_t length);
int32_t wire_take_int(struct wire_reader *reader);
struct view wire_take_bytes(struct wire_reader *reader);

/* Appends the length and the bytes. */
void wire_put_bytes(struct buffer *frame, struct view bytes);

/* Appends room for a frame's length, and returns its position for wire_end_frame. */
size_t wire_begin_frame(struct buffer *output);
void wire_end_frame(struct buffer *output, size_t start);

#endif
