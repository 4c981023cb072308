/* The reason of a failure, as a phrase for a log line or an error message. */
#ifndef OTTLA_SECURITY_FAILURE_H
#define OTTLA_SECURITY_FAILURE_H

#include <stdbool.h>

struct security_failure {
    char text[512];
};

/* Sets the text, cut to fit, and returns false. The arguments may include the old text. */
bool security_fail(struct security_failure *failure, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
