/* Bytes and protocol messages as JSON values. Every function returns a new reference. */
#ifndef OTTLA_CLIENT_UTIL_JSON_H
#define OTTLA_CLIENT_UTIL_JSON_H

#include <jansson.h>

#include "client/util/array.h"
#include "protocol/descriptor.h"

/* A string, or null for the null view. Bytes that are not UTF-8 become U+FFFD. */
json_t *json_of_text(struct view text);

/* Values for reports. A null text, and a negative number, become null. */
json_t *json_of_string(const char *text);
json_t *json_of_number(int64_t number);
json_t *json_of_ints(struct ints numbers);

/* An array of strings. */
json_t *json_of_texts(const struct view *texts, int32_t count);

/* A base64 string, or null for the null view. */
json_t *json_of_bytes(struct view bytes);

/* A message as Kafka's JSON converters write it: tagged fields at their default are left out. */
json_t *json_of_message(const struct message_type *type, int16_t version, const void *message);

/* Writes the value to stdout without a line break, and drops the reference. */
void json_print_and_free(json_t *value, size_t flags);

/* A string's text, null for null, and any other value as JSON. */
const char *json_text_of(struct arena *arena, const json_t *value);

#endif
