/* Protobuf's wire format, and the values of scalar fields in it. */
#ifndef OTTLA_SCHEMA_PROTOBUF_WIRE_H
#define OTTLA_SCHEMA_PROTOBUF_WIRE_H

#include "schema/protobuf/protobuf.h"
#include "schema/util/binary.h"

enum proto_wire {
    WIRE_VARINT,
    WIRE_FIXED64,
    WIRE_LENGTH,
    WIRE_GROUP,
    WIRE_GROUP_END,
    WIRE_FIXED32
};

/* One occurrence of a field. */
struct proto_item {
    int64_t number;
    enum proto_wire wire;
    uint64_t bits;
    struct view bytes; /* of WIRE_LENGTH and WIRE_GROUP; otherwise empty */
};

/* Takes the next item of a message. False at its end. */
bool proto_next(struct task *task, struct view *in, struct proto_item *item);

/* Adds the item to `values`, or its elements if it is packed. One of a wrong type is skipped. */
void proto_collect(struct task *task, const struct proto_decl *field, struct proto_item item,
                   struct vector *values);

/* The bytes of all items, which merges the occurrences of a message. */
struct view proto_merge(struct task *task, struct vector values);

/* These append an item. A null view appends nothing. */
void proto_put(struct sink *out, struct proto_item item);
void proto_put_number(struct sink *out, int64_t number, int64_t value);
void proto_put_bytes(struct sink *out, int64_t number, struct view bytes);

/* An item of the field, with the value zero or empty. */
struct proto_item proto_item_of(const struct proto_decl *field);

/* Whether the field is a number, a bool or an enum. */
bool proto_is_numeric(const struct proto_decl *field);

/* The literal of such a field's value, and the reverse. See proto_parse_integer for `base`. */
const char *proto_numeric_text(struct task *task, const struct proto_decl *field, uint64_t bits);
uint64_t proto_numeric_bits(struct task *task, const struct proto_decl *field, const char *text,
                            int base);

#endif
