/* The web console's files, which console/embed.py compiles into the program. */
#ifndef OTTLA_FEATURES_HTTP_CONSOLE_FILES_H
#define OTTLA_FEATURES_HTTP_CONSOLE_FILES_H

#include "base/view.h"

struct console_file {
    const char *path; /* null ends the table */
    const char *content_type;
    const char *etag; /* weak, so that it fits both encodings */
    struct view gzip;
    size_t plain_bytes;
};

/* The address is null in a program that is linked without the console. */
extern const struct console_file console_files[] __attribute__((weak));

#endif
