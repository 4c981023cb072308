/* Protobuf files: proto2, proto3 and editions, as text or as a FileDescriptorProto. */
#ifndef OTTLA_SCHEMA_PROTOBUF_PROTOBUF_H
#define OTTLA_SCHEMA_PROTOBUF_PROTOBUF_H

#include "schema/util/comparison.h"
#include "schema/util/doc.h"
#include "schema/util/source.h"

enum { PROTO_MAX_NUMBER = (1 << 29) - 1 };

/* These two have the numbers of descriptor.proto. */
enum proto_label { PROTO_NO_LABEL, PROTO_OPTIONAL, PROTO_REQUIRED, PROTO_REPEATED };
enum proto_type {
    PROTO_UNRESOLVED,
    PROTO_DOUBLE,
    PROTO_FLOAT,
    PROTO_INT64,
    PROTO_UINT64,
    PROTO_INT32,
    PROTO_FIXED64,
    PROTO_FIXED32,
    PROTO_BOOL,
    PROTO_STRING,
    PROTO_GROUP,
    PROTO_MESSAGE,
    PROTO_BYTES,
    PROTO_UINT32,
    PROTO_ENUM,
    PROTO_SFIXED32,
    PROTO_SFIXED64,
    PROTO_SINT32,
    PROTO_SINT64,
};

/* The keywords, or "" where there is none. Both end with null. */
extern const char *const proto_label_names[];
extern const char *const proto_type_names[];

enum proto_kind {
    DECL_PACKAGE,
    DECL_MESSAGE,
    DECL_ENUM,
    DECL_SERVICE,
    DECL_FIELD,
    DECL_ONEOF,
    DECL_CONSTANT,
    DECL_METHOD
};

/* A type name as it is written. The target is null for a scalar, and may be in a stored schema. */
struct proto_link {
    const char *name;
    const struct proto_decl *target;
    bool is_stream;
};

/* An item of "reserved" or "extensions". */
struct proto_range {
    const char *name; /* null: the numbers, inclusive */
    int64_t first;
    int64_t last;
    bool continues; /* the statement of the previous item */
};

/* A declaration. The top level of a file is one too, named by its package. */
struct proto_decl {
    const char *name;
    const char *full; /* without a leading dot */
    enum proto_kind kind;
    const struct proto_decl *parent;
    const struct proto_file *file;
    /* struct doc_member. A string is escaped as by proto_escape; other scalars are DOC_NUMBER. */
    struct vector options;
    struct view encoded_options; /* of a descriptor */

    /* Scopes. */
    struct vector members; /* fields, constants or methods */
    struct vector by_number;
    struct vector messages;
    struct vector enums;
    struct vector services;
    struct vector oneofs;
    struct vector extensions;
    struct vector reserved;
    struct vector extension_ranges;
    bool is_map_entry;
    bool is_inline; /* the text defines this message by a map or a group field */

    /* Members. A oneof's number is its position. */
    int64_t number;
    enum proto_label label;
    enum proto_type type;
    struct proto_link value; /* a field's type, or a method's response */
    struct proto_link input; /* the extended message, or a method's request */
    const struct proto_decl *oneof;
    const struct doc *default_value;
    const char *json_name; /* null: the default */
};

struct proto_import {
    const char *path;
    const char *modifier; /* "public", "weak" or null */
    const struct proto_file *file;
};

struct proto_file {
    const char *syntax; /* null: not stated */
    const char *edition;
    bool is_serialized;
    struct proto_decl *root;
    struct vector imports;
    struct vector all; /* its declarations, parents first */
    struct dict symbols;
    struct vector visible;               /* the files whose symbols it may use, itself first */
    const struct proto_file *descriptor; /* descriptor.proto, if the file has options */
};

/* See schema_parse. */
const struct proto_file *proto_load(struct task *task, const struct schema_source *source);

/* The text in Confluent's layout. */
const char *proto_print(struct task *task, const struct proto_file *file, bool normalizes,
                        bool has_extensions);

/* Whether the normalized texts are equal without the custom options, the extensions and the few
 * standard options that Confluent drops, as far as `stored` has none of that name. */
bool proto_is_abridged(struct task *task, const struct proto_file *original,
                       const struct proto_file *stored);

/* The FileDescriptorProto in base64. Options without a known definition are left out. */
const char *proto_write_descriptor(struct task *task, const struct proto_file *file);

/* See schema_compare. */
void proto_compare(struct comparison *check, const struct proto_file *reader,
                   const struct proto_file *writer);

#endif
