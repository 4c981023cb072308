/* Resolves "$ref" among a set of documents: by URI, "$id", anchor and JSON pointer. */
#ifndef OTTLA_SCHEMA_JSON_LOCATOR_H
#define OTTLA_SCHEMA_JSON_LOCATOR_H

#include "schema/util/doc.h"

struct locator {
    struct task *task;
    struct dict by_uri;
    struct dict bases; /* of the objects that have a "$ref" */
};

/* Adds a document under its name and the identifiers in it. */
void locator_add(struct locator *locator, const char *name, const struct doc *root);

/* The target of the "$ref" string of an object in an added document, or null. */
const struct doc *locator_find(struct locator *locator, const struct doc *object);

#endif
