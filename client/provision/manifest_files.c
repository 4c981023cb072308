/* All reads share one budget of bytes. */
#include "client/provision/manifest_files.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "io/config_file.h"
#include "io/file_whole.h"

#define DOCKER_HINT "Docker makes a directory of a mounted file that is missing on the host"

static const char *read_all(struct manifest *manifest, int fd, struct view *text)
{
    struct buffer bytes = {0};
    uint8_t chunk[16384];
    ssize_t length = 0;
    while (manifest->read_bytes <= MANIFEST_MAX_BYTES &&
           (length = read(fd, chunk, sizeof chunk)) > 0) {
        buffer_append(&bytes, chunk, (size_t)length);
        manifest->read_bytes += (size_t)length;
    }
    const char *error = NULL;
    if (length < 0) {
        error = errno == EISDIR ? "it is a directory. " DOCKER_HINT : strerror(errno);
    } else if (manifest->read_bytes > MANIFEST_MAX_BYTES) {
        error = text_format(manifest->arena, "the files have more than %d MiB together",
                            MANIFEST_MAX_BYTES >> 20);
    } else if (config_file_decode(bytes.length > 0 ? buffer_view(&bytes) : VIEW_EMPTY,
                                  manifest->arena, text) != STATUS_OK) {
        error = "it " CONFIG_FILE_NOT_TEXT;
    }
    buffer_free(&bytes);
    return error;
}

static const char *read_file(struct manifest *manifest, const char *path, struct view *text)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return strerror(errno);
    }
    const char *error = read_all(manifest, fd, text);
    close(fd);
    return error;
}

struct manifest manifest_new(struct arena *arena)
{
    return (struct manifest){arena, read_file};
}

static void load_file(struct manifest *manifest, const char *path)
{
    struct view text = VIEW_EMPTY;
    bool is_input = strcmp(path, "-") == 0;
    const char *error =
        is_input ? read_all(manifest, STDIN_FILENO, &text) : read_file(manifest, path, &text);
    if (error != NULL) {
        manifest_fail(manifest, path, "%s", error);
    } else {
        manifest_parse(manifest, is_input ? "stdin" : path,
                       config_file_utf8(text, manifest->arena));
    }
}

struct listing {
    struct arena *arena;
    struct strings yaml;
};

/* Names with a leading dot are a ConfigMap's own entries, or an editor's. */
static bool add_entry(void *context, const char *name, bool is_directory)
{
    struct listing *listing = context;
    const char *upper = text_upper(listing->arena, name);
    bool is_yaml = text_ends_with(upper, ".YAML") || text_ends_with(upper, ".YML");
    (void)is_directory;
    if (name[0] != '.' && is_yaml) {
        strings_add(listing->arena, &listing->yaml, text_mutable(listing->arena, name));
    }
    return true;
}

int manifest_load_directory(struct manifest *manifest, const char *path)
{
    struct listing listing = {manifest->arena};
    enum status status = file_list_if_present(path, add_entry, &listing);
    if (status != STATUS_OK) {
        manifest_fail(manifest, path, "cannot list the directory: %s", status_text(status));
    }
    strings_sort_unique(&listing.yaml);
    EACH(name, listing.yaml) {
        load_file(manifest, text_format(manifest->arena, "%s/%s", path, *name));
    }
    return listing.yaml.count;
}

void manifest_load(struct manifest *manifest, const char *path)
{
    int directory = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) {
        load_file(manifest, path);
        return;
    }
    close(directory);
    if (manifest_load_directory(manifest, path) == 0) {
        manifest_fail(manifest, path,
                      "it is a directory without a .yaml or .yml file. " DOCKER_HINT);
    }
}
