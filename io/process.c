/* Reads the files of /proc/self line by line, because they have no size. */
#include "io/process.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_BYTES = 256 };

int64_t process_number(const char *path, const char *key)
{
    char line[LINE_BYTES];
    int64_t number = -1;
    assert(strlen(key) < sizeof line);
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return number;
    }
    while (number < 0 && fgets(line, sizeof line, file) != NULL) {
        if (strncmp(line, key, strlen(key)) == 0) {
            number = strtoll(line + strlen(key), NULL, 10);
        }
    }
    fclose(file);
    return number;
}

int64_t process_resident_bytes(void)
{
    int64_t kilobytes = process_number("/proc/self/status", "VmRSS:");
    return kilobytes >= 0 ? kilobytes * 1024 : -1;
}
