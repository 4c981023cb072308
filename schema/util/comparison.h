/* The state of one compatibility check: whether a reader's schema can read a writer's data. */
#ifndef OTTLA_SCHEMA_UTIL_COMPARISON_H
#define OTTLA_SCHEMA_UTIL_COMPARISON_H

#include "schema/util/collections.h"

/* A place in a schema, as a list on the stack. Null is the root. */
struct place {
    const struct place *parent;
    const char *name; /* null: `index` */
    int index;
};

#define PLACE(parent, name) (&(const struct place){(parent), (name), 0})
#define PLACE_AT(parent, index) (&(const struct place){(parent), NULL, (index)})

enum { COMPARISON_MAX_FINDINGS = 20 };

struct finding {
    const char *type; /* Confluent's errorType */
    const char *path;
    const char *description;
};

struct comparison {
    struct task *task;
    const char *reader; /* "new" or "old", for descriptions */
    const char *writer;
    bool is_lenient;        /* compatibilityPolicy=LENIENT */
    struct vector findings; /* the first incompatibilities */
    int failures;           /* all of them */
    int trials;             /* above 0, failures get no finding */
    struct dict pairs;
    struct vector passed; /* the pairs that were found compatible, in order */
};

typedef void comparison_rule(struct comparison *check, const void *reader, const void *writer,
                             const struct place *place);

/* The place as "/a/0/b". */
const char *place_text(struct task *task, const struct place *place);

/* Records an incompatibility. */
void comparison_fail(struct comparison *check, const char *type, const struct place *place,
                     const char *format, ...) __attribute__((format(printf, 4, 5)));

/* Applies the rule, unless the pair's result is known. A pair that is met again while it is being
 * compared counts as compatible, so recursive types terminate. */
void comparison_visit(struct comparison *check, comparison_rule *rule, const void *reader,
                      const void *writer, const struct place *place);

/* Whether the rule passes. Records nothing. */
bool comparison_try(struct comparison *check, comparison_rule *rule, const void *reader,
                    const void *writer);

#endif
