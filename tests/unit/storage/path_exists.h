/* file_exists for assertions, on the real or the simulated disk. */
#ifndef OTTLA_TESTS_UNIT_STORAGE_PATH_EXISTS_H
#define OTTLA_TESTS_UNIT_STORAGE_PATH_EXISTS_H

#include <check.h>

#include "io/file.h"

/* An I/O error fails the test. */
static inline bool path_exists(const char *path)
{
    bool exists;
    ck_assert_int_eq(file_exists(path, &exists), STATUS_OK);
    return exists;
}

#endif
