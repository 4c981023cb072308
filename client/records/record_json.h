/* A record as one line of JSON, which `ottla consume` writes and `ottla produce` reads:
 *
 *   {"topic":"t","partition":0,"offset":7,"timestamp":1767225600000,"key":null,"value":"text",
 *    "headers":[{"key":"h","value":"v"}]}
 *
 * Bytes that are not UTF-8 are under "key_base64" or "value_base64" instead. */
#ifndef OTTLA_CLIENT_RECORDS_RECORD_JSON_H
#define OTTLA_CLIENT_RECORDS_RECORD_JSON_H

#include "client/records/consumer.h"
#include "client/records/producer.h"
#include "client/util/json.h"

/* Appends the object, without a line break. */
void record_json_append(const struct consumed *consumed, struct buffer *out);

/* Appends the array of its "headers". */
void record_json_append_headers(const struct record *record, struct buffer *out);

/* Sets the fields that the object has, other than topic and offset. They point into the text and
 * the arena. A key or value that is not a string stands for its JSON text, with the digits that it
 * has. Returns what is wrong with the text, or null. */
MUST_USE const char *record_json_parse(struct arena *arena, struct view text,
                                       struct producer_record *record);

#endif
