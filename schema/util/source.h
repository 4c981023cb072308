/* The input of the schema parsers. */
#ifndef OTTLA_SCHEMA_UTIL_SOURCE_H
#define OTTLA_SCHEMA_UTIL_SOURCE_H

#include "schema/util/collections.h"

struct schema_import {
    const char *name; /* a type name, an import path or a URI */
    const char *text;
};

struct schema_source {
    const char *text;
    struct vector imports; /* struct schema_import; each comes after those that it needs */
    bool is_strict;        /* false for stored schemas, which another registry may have accepted */
    bool is_lenient;       /* is_strict then allows any Avro name or default, and unused imports */
    bool checks_defaults;  /* those of Avro, despite is_lenient */
};

#endif
