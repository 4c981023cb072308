/* The integer encodings that Avro and Protobuf share. Readers consume the front of a view, and fail
 * the task if it is too short. */
#ifndef OTTLA_SCHEMA_UTIL_BINARY_H
#define OTTLA_SCHEMA_UTIL_BINARY_H

#include "schema/util/sink.h"

/* Bytes, a base-128 varint, a zig-zag varint, and a little-endian integer. */
struct view binary_take(struct task *task, struct view *in, uint64_t length);
uint64_t binary_varint(struct task *task, struct view *in);
int64_t binary_zigzag(struct task *task, struct view *in);
uint64_t binary_fixed(struct task *task, struct view *in, size_t size);

/* The writers of those integers. */
void binary_put_varint(struct sink *out, uint64_t value);
void binary_put_zigzag(struct sink *out, int64_t value);
void binary_put_fixed(struct sink *out, uint64_t value, size_t size);

/* Conversions from and to IEEE 754. */
double binary_to_real(uint64_t bits, bool is_float);
uint64_t binary_of_real(double number, bool is_float);

/* The bytes in base64. */
const char *binary_base64(struct task *task, struct view bytes);

/* Whether the text is a finite number that a float or double would hold as infinity. */
bool binary_real_overflows(const char *text, bool is_float);

#endif
