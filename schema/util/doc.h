/* JSON documents in a task's memory. Unlike jansson's values, they keep the digits of numbers,
 * which are part of a schema's identity. Strings are C strings, with DOC_NUL for U+0000. */
#ifndef OTTLA_SCHEMA_UTIL_DOC_H
#define OTTLA_SCHEMA_UTIL_DOC_H

#include "schema/util/collections.h"
#include "schema/util/sink.h"

#define DOC_NUL "\xc0\x80"

struct scanner;

enum doc_kind { DOC_NULL, DOC_BOOLEAN, DOC_NUMBER, DOC_STRING, DOC_ARRAY, DOC_OBJECT };

struct doc {
    enum doc_kind kind;
    const char *text;    /* a string's value, or another scalar's literal */
    struct vector items; /* struct doc of an array, struct doc_member of an object */
    struct dict index;   /* of a large object */
};

struct doc_member {
    const char *name;
    const struct doc *value;
};

enum doc_flag {
    DOC_COMMENTS = 1,     /* parsing: allows comments as in C */
    DOC_SORTED = 2,       /* printing: members by name */
    DOC_JAVA_NUMBERS = 4, /* printing: fractions as Java prints a double */
    DOC_INDENTED = 8,     /* printing: one member or item a line */
};

/* Parses one value, after an optional BOM. The last of two equal keys counts. */
struct doc *doc_parse(struct task *task, struct view text, int flags);

/* Parses the next of several values. Null at the end of the text. */
struct doc *doc_parse_next(struct scanner *in);

/* The text, compact by default. Invalid UTF-8 becomes U+FFFD. */
const char *doc_print(struct task *task, const struct doc *doc, int flags);

/* New values. doc_string of null is null. */
struct doc *doc_new(struct task *task, enum doc_kind kind, const char *text);
struct doc *doc_object(struct task *task);
struct doc *doc_array(struct task *task);
struct doc *doc_string(struct task *task, const char *text);
struct doc *doc_integer(struct task *task, int64_t number);
struct doc *doc_boolean(struct task *task, bool value);

/* The shortest digits in Java's notation; NaN and the infinities are strings. */
struct doc *doc_real(struct task *task, double number, bool is_float);

/* These add or replace a member, and do nothing for a null value. Strings are borrowed. */
void doc_set(struct task *task, struct doc *object, const char *name, const struct doc *value);
void doc_set_text(struct task *task, struct doc *object, const char *name, const char *text);
void doc_set_integer(struct task *task, struct doc *object, const char *name, int64_t number);

/* A new object with the other members. `object` may be null or of another kind. */
struct doc *doc_without(struct task *task, const struct doc *object, const char *name);

/* Appends to an array. */
void doc_push(struct task *task, struct doc *array, const struct doc *value);

/* The member, or null. `object` may be null or of another kind. */
const struct doc *doc_get(struct task *task, const struct doc *object, const char *name);

/* The same, but also null if the member is JSON's null. */
const struct doc *doc_get_present(struct task *task, const struct doc *object, const char *name);

/* The member if it is a string, or null. */
const char *doc_get_text(struct task *task, const struct doc *object, const char *name);

/* False for a null pointer. */
static inline bool doc_is(const struct doc *doc, enum doc_kind kind)
{
    return doc != NULL && doc->kind == kind;
}

/* Whether it is the literal `true`; null is allowed. */
bool doc_is_true(const struct doc *doc);

/* The items if it is of that kind, otherwise none. */
struct vector doc_items(const struct doc *doc, enum doc_kind kind);

/* Whether it is an integer literal in the range. Sets `number` only then. */
bool doc_to_integer(const struct doc *doc, int64_t min, int64_t max, int64_t *number);

/* Conversions between a string and its bytes, which may be zero. */
struct doc *doc_of_bytes(struct task *task, struct view bytes);
struct view doc_text_bytes(struct task *task, const char *text);

#endif
