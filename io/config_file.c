/* A byte order mark names the encoding, and iconv converts it. */
#include "io/config_file.h"

#include <assert.h>
#include <errno.h>
#include <iconv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "io/kept_files.h"

#define UTF8_BOM "\xef\xbb\xbf"

/* Null for UTF-8 and other single-byte encodings. */
static const char *wide_encoding(struct view bytes)
{
    if (view_starts_with(bytes, VIEW_LITERAL("\xff\xfe\0\0")) ||
        view_starts_with(bytes, VIEW_LITERAL("\0\0\xfe\xff"))) {
        return "UTF-32";
    }
    return view_starts_with(bytes, VIEW_LITERAL("\xff\xfe")) ||
                   view_starts_with(bytes, VIEW_LITERAL("\xfe\xff"))
               ? "UTF-16"
               : NULL;
}

/* No supported encoding more than doubles in size as UTF-8. */
static enum status convert(struct view bytes, const char *encoding, struct arena *arena,
                           struct view *text)
{
    assert(bytes.data != NULL && encoding != NULL);
    size_t capacity = 2 * bytes.length;
    char *start = arena_take(arena, capacity + 1, 1);
    if (start == NULL) {
        return STATUS_LIMIT;
    }
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t)converter == -1) {
        return STATUS_INVALID;
    }
    char *input = (char *)(uintptr_t)bytes.data;
    char *output = start;
    size_t result = iconv(converter, &input, &bytes.length, &output, &capacity);
    assert(result != (size_t)-1 || errno != E2BIG);
    iconv_close(converter);
    *text = (struct view){(const uint8_t *)start, (size_t)(output - start)};
    return result == (size_t)-1 ? STATUS_INVALID : STATUS_OK;
}

enum status config_file_decode(struct view bytes, struct arena *arena, struct view *text)
{
    assert(bytes.data != NULL && arena != NULL && text != NULL);
    const char *encoding = wide_encoding(bytes);
    enum status status = STATUS_OK;
    if (encoding != NULL) {
        status = convert(bytes, encoding, arena, text);
    } else {
        *text = arena_copy(arena, bytes);
    }
    if (status != STATUS_OK || text->data == NULL) {
        return status != STATUS_OK ? status : STATUS_LIMIT;
    }
    size_t mark = strlen(UTF8_BOM);
    if (text->length >= mark && memcmp(text->data, UTF8_BOM, mark) == 0) {
        *text = view_slice(*text, mark, text->length - mark);
    }
    return memchr(text->data, '\0', text->length) == NULL ? STATUS_OK : STATUS_INVALID;
}

struct view config_file_utf8(struct view text, struct arena *arena)
{
    assert(text.data != NULL && arena != NULL);
    struct view converted = VIEW_NULL;
    enum status status = convert(text, "UTF-8", arena, &converted);
    if (status == STATUS_INVALID) {
        status = convert(text, "ISO-8859-1", arena, &converted);
    }
    return status == STATUS_OK ? converted : status == STATUS_LIMIT ? VIEW_NULL : text;
}

bool config_file_is_absent(const char *path)
{
    return access(path, F_OK) != 0 &&
           (errno == ENOENT || errno == ENOTDIR || errno == ENAMETOOLONG || errno == EACCES);
}

enum status config_file_read(const char *path, struct arena *arena, struct view *text,
                             struct view *why)
{
    assert(path != NULL && text != NULL && why != NULL);
    FILE *file = fopen(kept_files_path(path), "re");
    if (file == NULL) {
        *why = arena_format(arena, "cannot read %s: %s", path, strerror(errno));
        return STATUS_IO;
    }
    uint8_t *bytes = memory_new(CONFIG_FILE_MAX_BYTES + 1);
    size_t length = fread(bytes, 1, CONFIG_FILE_MAX_BYTES + 1, file);
    enum status status = STATUS_LIMIT;
    if (ferror(file) != 0) {
        *why = arena_format(arena, "cannot read %s: %s", path, strerror(errno));
        status = STATUS_IO;
    } else if (length > CONFIG_FILE_MAX_BYTES) {
        *why = arena_format(arena, "%s is larger than %d bytes", path, CONFIG_FILE_MAX_BYTES);
    } else {
        status = config_file_decode((struct view){bytes, length}, arena, text);
        *why = status == STATUS_INVALID
                   ? arena_format(arena, "%s " CONFIG_FILE_NOT_TEXT, path)
                   : VIEW_LITERAL("the configuration files are too large together");
    }
    (void)fclose(file);
    free(bytes);
    return status;
}
