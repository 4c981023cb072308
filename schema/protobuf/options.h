/* Options and field defaults, between their text and their form in a descriptor. */
#ifndef OTTLA_SCHEMA_PROTOBUF_OPTIONS_H
#define OTTLA_SCHEMA_PROTOBUF_OPTIONS_H

#include "schema/protobuf/protobuf.h"

/* The declaration's options message, or the null view if it has no options. */
struct view proto_encode_options(struct task *task, const struct proto_decl *decl);

/* Sets the options from `encoded_options`. Those without a visible definition are dropped. */
void proto_decode_options(struct task *task, struct proto_decl *decl);

/* The options in one spelling: those with a definition are encoded and decoded again. */
struct vector proto_normal_options(struct task *task, const struct proto_decl *decl);

/* The default_value of a field that has one. */
struct view proto_default_text(struct task *task, const struct proto_decl *field);

#endif
