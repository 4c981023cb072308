/* Reads decoded messages of any type through their descriptors. */
#ifndef OTTLA_BROKER_API_SECURITY_MESSAGE_WALK_H
#define OTTLA_BROKER_API_SECURITY_MESSAGE_WALK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "protocol/descriptor.h"

/* A decoded struct. */
struct walked {
    const struct message_struct *type;
    const void *data;
    int16_t version;
};

/* Whether the struct's version has the field. */
bool walk_has(struct walked at, const struct message_field *field);

/* The address of the scalar field with that name and kind; null if the type has none. */
const void *walk_find(struct walked at, const char *name, enum field_kind kind);

/* The array field of that name, which the type must have. */
const struct message_field *walk_array(struct walked at, const char *name);

/* The number of elements of an array field; 0 for null and for any other field. */
int32_t walk_count(struct walked at, const struct message_field *field);

/* An element of an array field. `type` is null unless it is a struct. */
struct walked walk_element(struct walked at, const struct message_field *field, int32_t index);

/* A copy of the struct whose array has only `count` elements from `first` on. `memory` has the
 * struct's size. */
struct walked walk_slice(struct walked at, const struct message_field *field, int32_t first,
                         int32_t count, void *memory);

/* Appends the struct's fields as JSON members to an open object, without bytes fields, secret
 * configuration values and error fields; `with_arrays` false leaves out the arrays too. It stops at
 * a member "truncated" in time for `json` to stay within AUDIT_DETAILS_BYTES. */
void walk_print(struct walked at, bool with_arrays, struct buffer *json);

/* The same for one element of the array `field`; a scalar becomes a member named for the array. */
void walk_print_element(struct walked element, const struct message_field *field,
                        struct buffer *json);

#endif
