/* Loads a shared library into a table of function pointers. */
#ifndef OTTLA_SECURITY_LIBRARY_H
#define OTTLA_SECURITY_LIBRARY_H

#include <stddef.h>

#include "security/failure.h"

struct library_symbol {
    const char *name; /* null ends the list */
    size_t offset;    /* in the table */
};

/* The library stays loaded. On a failure the text names it by `description`. */
void library_load(const char *file, const char *description, const struct library_symbol *symbols,
                  void *table, struct security_failure *failure);

#endif
