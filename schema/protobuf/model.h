/* The stages of loading a Protobuf file, and queries on its declarations. */
#ifndef OTTLA_SCHEMA_PROTOBUF_MODEL_H
#define OTTLA_SCHEMA_PROTOBUF_MODEL_H

#include "schema/protobuf/protobuf.h"

/* These make a file whose names are not resolved yet. */
struct proto_file *proto_parse_text(struct task *task, const char *text);
struct proto_file *proto_read_descriptor(struct task *task, struct view bytes);

/* The text of a file that needs no reference, or null. */
const char *proto_builtin(struct task *task, const char *path);

/* Checks the numbers and labels of a declaration in a resolved file. */
void proto_validate(struct task *task, const struct proto_decl *decl);

/* An empty file. */
struct proto_file *proto_file_new(struct task *task);

/* Adds a declaration to the file, and to the parent's list for its kind. */
struct proto_decl *proto_declare(struct task *task, struct proto_file *file,
                                 struct proto_decl *parent, enum proto_kind kind);

/* Moves the parent's newest field to its extensions. */
void proto_make_extension(struct task *task, struct proto_decl *parent, const char *extended);

/* Finds a type, or else an extension, from the innermost scope outwards. Null if there is none. */
const struct proto_decl *proto_lookup(struct task *task, const struct proto_decl *scope,
                                      const char *name, bool is_type);

/* A message's field or an enum's first constant, or null. */
const struct proto_decl *proto_by_number(const struct proto_decl *scope, int64_t number);
const struct proto_decl *proto_by_name(struct task *task, const struct proto_decl *scope,
                                       const char *name);

/* Orders members. */
int proto_order_by_number(const void *a, const void *b);

/* The text of a scalar option, or null. */
const char *proto_option(const struct proto_decl *decl, const char *name);

/* Whether the field is a map; its target then has the members key and value. */
bool proto_is_map(const struct proto_decl *field);

/* Whether the text is an identifier, or with `has_dots` a qualified one. */
bool proto_is_name(const char *text, bool has_dots);

/* "a_b" as "aB", or as "AB". */
const char *proto_camel_case(struct task *task, const char *name, bool starts_upper);

#endif
