/* A setting is a name and a value, each after its length in 4 bytes. The file ends with a CRC-32C
 * of the settings. */
#include "broker/security/dynamic_stores.h"

#include <assert.h>
#include <stdio.h>

#include "base/bytes.h"
#include "base/log.h"
#include "broker/config/listener_keys.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "protocol/crc32c.h"

#define FILE_NAME "dynamic-ssl.configs"

enum { LENGTH_BYTES = 4, CRC_BYTES = 4, FILE_MAX_BYTES = 16 * 1024 * 1024 };

void dynamic_stores_add(struct buffer *settings, struct view name, struct view value)
{
    assert(name.length > 0 && value.data != NULL);
    buffer_append_be32(settings, (uint32_t)name.length);
    buffer_append(settings, name.data, name.length);
    buffer_append_be32(settings, (uint32_t)value.length);
    buffer_append(settings, value.data, value.length);
}

static bool take_text(struct view *rest, struct view *text)
{
    if (rest->length < LENGTH_BYTES || load_be32(rest->data) > rest->length - LENGTH_BYTES) {
        return false;
    }
    *text = view_slice(*rest, LENGTH_BYTES, load_be32(rest->data));
    size_t taken = LENGTH_BYTES + text->length;
    *rest = view_slice(*rest, taken, rest->length - taken);
    return true;
}

bool dynamic_stores_next(struct view *rest, struct store_setting *setting)
{
    *setting = (struct store_setting){0};
    return take_text(rest, &setting->name) && setting->name.length > 0 &&
           take_text(rest, &setting->value);
}

bool dynamic_stores_is_of(struct view name, struct view listener, enum config_key *key)
{
    struct view named;
    return store_key_parse(name, &named, key) && listener_key_names(name, listener, *key);
}

/* Of two spellings of the listener's name, the one in lower case counts, as in Kafka. */
struct store_setting dynamic_stores_find(struct view settings, struct view listener,
                                         enum config_key key)
{
    struct store_setting found = {.name = VIEW_EMPTY};
    struct store_setting setting;
    assert(listener.length > 0);
    while (dynamic_stores_next(&settings, &setting)) {
        enum config_key named;
        if (dynamic_stores_is_of(setting.name, listener, &named) && named == key &&
            view_compare(setting.name, found.name) > 0) {
            found = setting;
        }
    }
    return found;
}

static void path_of(const char *directory, char path[FILE_PATH_MAX])
{
    assert(directory != NULL);
    (void)snprintf(path, FILE_PATH_MAX, "%s/%s", directory, FILE_NAME);
}

void dynamic_stores_read(const char *directory, struct buffer *settings)
{
    assert(settings->length == 0);
    char path[FILE_PATH_MAX];
    struct buffer content = {0};
    path_of(directory, path);
    enum status status = file_read_whole(path, FILE_MAX_BYTES, &content);
    if (status == STATUS_OK) {
        size_t end = content.length - CRC_BYTES;
        if (content.length >= CRC_BYTES &&
            crc32c((struct view){content.data, end}) == load_be32(content.data + end)) {
            buffer_append(settings, content.data, end);
        } else {
            status = STATUS_CORRUPT;
        }
    }
    buffer_free(&content);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_warn("security",
                 "Cannot read %s: %s. The stores of the static configuration are used until this "
                 "node has the metadata log.",
                 path, status_text(status));
    }
}

void dynamic_stores_write(const char *directory, struct view settings)
{
    char path[FILE_PATH_MAX];
    struct buffer content = {0};
    path_of(directory, path);
    buffer_append(&content, settings.data, settings.length);
    buffer_append_be32(&content, crc32c(settings));
    enum status status =
        settings.length > 0 ? file_replace(path, buffer_view(&content), true) : file_remove(path);
    buffer_free(&content);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_warn("security",
                 "Cannot update %s: %s. After a restart, the previous stores are used until this "
                 "node has the metadata log.",
                 path, status_text(status));
    }
}
