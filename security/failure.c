/* Formats into a copy, so that a reason can be wrapped in a longer one. */
#include "security/failure.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

bool security_fail(struct security_failure *failure, const char *format, ...)
{
    struct security_failure fresh;
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(fresh.text, sizeof fresh.text, format, arguments);
    va_end(arguments);
    assert(length > 0);
    *failure = fresh;
    return false;
}
