/* Protobuf's string and integer literals. */
#ifndef OTTLA_SCHEMA_PROTOBUF_LITERAL_H
#define OTTLA_SCHEMA_PROTOBUF_LITERAL_H

#include "schema/util/scanner.h"

/* The bytes of one or more adjacent string literals. */
struct view proto_read_string(struct scanner *in);

/* The inside of a literal for the bytes. With `is_ascii` it is protoc's form of a bytes default. */
const char *proto_escape(struct task *task, struct view bytes, bool is_ascii);

/* The reverse; a zero byte follows the result. */
struct view proto_unescape(struct task *task, const char *text);

/* Parses a literal from `min` to `max` into two's complement. Base 0 allows hex and octal. */
bool proto_parse_integer(const char *text, int base, int64_t min, uint64_t max, uint64_t *bits);

#endif
