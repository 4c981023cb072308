/* The file is read at each call, because its owner may remove it while the node runs. */
#include "storage/space/pinned_bytes.h"

#include <stdlib.h>

#include "io/file_whole.h"

enum { MAX_FILE_BYTES = 24 };

int64_t pinned_bytes_read(const char *directory)
{
    char path[FILE_PATH_MAX];
    struct buffer text = {0};
    file_path_format(path, "%s/" PINNED_BYTES_NAME, directory);
    int64_t bytes = 0;
    if (file_read_whole(path, MAX_FILE_BYTES, &text) == STATUS_OK) {
        buffer_append(&text, "", 1);
        bytes = strtoll((const char *)text.data, NULL, 10);
    }
    buffer_free(&text);
    return bytes > 0 ? bytes : 0;
}
