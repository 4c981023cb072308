/* The field numbers of descriptor.proto, for its reader and its writer. */
#ifndef OTTLA_SCHEMA_PROTOBUF_DESCRIPTOR_H
#define OTTLA_SCHEMA_PROTOBUF_DESCRIPTOR_H

#include "schema/protobuf/protobuf.h"

enum { TAG_NAME = 1, TAG_CONSTANT_NUMBER = 2, TAG_RANGE_START = 1, TAG_RANGE_END = 2 };
enum {
    TAG_PACKAGE = 2,
    TAG_IMPORT = 3,
    TAG_PUBLIC = 10,
    TAG_WEAK = 11,
    TAG_SYNTAX = 12,
    TAG_EDITION = 14
};
enum {
    TAG_EXTENDEE = 2,
    TAG_NUMBER,
    TAG_LABEL,
    TAG_TYPE,
    TAG_TYPE_NAME,
    TAG_DEFAULT,
    TAG_ONEOF_INDEX = 9,
    TAG_JSON_NAME,
    TAG_PROTO3_OPTIONAL = 17
};
enum { TAG_INPUT = 2, TAG_OUTPUT, TAG_INPUT_STREAMS = 5, TAG_OUTPUT_STREAMS };
enum { EDITION_2023 = 1000 };

/* Where a kind of declaration keeps its parts; 0 if it has none. */
struct descriptor_tags {
    int options, members, messages, enums, services, oneofs, extensions;
    int extension_ranges, reserved_ranges, reserved_names;
    enum proto_kind member_kind;
};

/* By enum proto_kind. */
extern const struct descriptor_tags descriptor_tags[];

#endif
