/* Parses mountinfo lines: ID PARENT DEVICE ROOT POINT OPTIONS [TAG...] - TYPE SOURCE OPTIONS. */
#include "cli/container/mounts.h"

#include <assert.h>
#include <string.h>

enum { FIELD_ROOT = 3, FIELD_POINT, FIELD_OPTIONS, FIELD_COUNT };
enum { VOLUME_ID_LENGTH = 64 };

/* Replaces each \ooo in place; the kernel escapes blanks and backslashes that way. */
static void unescape(char *text)
{
    char *out = text;
    for (const char *at = text; *at != '\0'; at++) {
        if (at[0] == '\\' && strspn(at + 1, "01234567") >= 3) {
            *out++ = (char)((at[1] - '0') << 6 | (at[2] - '0') << 3 | (at[3] - '0'));
            at += 3;
        } else {
            *out++ = *at;
        }
        assert(out <= at + 1);
    }
    *out = '\0';
}

/* Docker, Podman and containerd name an anonymous volume with 64 hexadecimal digits. */
static bool is_anonymous(const char *root)
{
    const char *name = strstr(root, "/volumes/");
    for (; name != NULL; name = strstr(name + 1, "/volumes/")) {
        const char *id = name + strlen("/volumes/");
        if (strspn(id, "0123456789abcdef") == VOLUME_ID_LENGTH &&
            (id[VOLUME_ID_LENGTH] == '\0' || strcmp(id + VOLUME_ID_LENGTH, "/_data") == 0)) {
            return true;
        }
    }
    return false;
}

static bool parse_line(char *line, struct mount *mount)
{
    char *fields[FIELD_COUNT];
    char *type = strstr(line, " - ");
    if (type == NULL) {
        return false;
    }
    *type = '\0';
    type += strlen(" - ");
    for (int i = 0; i < FIELD_COUNT; i++) {
        fields[i] = strsep(&line, " ");
        if (fields[i] == NULL) {
            return false;
        }
    }
    unescape(fields[FIELD_POINT]);
    type = strsep(&type, " ");
    *mount = (struct mount){
        .point = fields[FIELD_POINT],
        .is_read_only = strncmp(fields[FIELD_OPTIONS], "ro", 2) == 0,
        .is_memory = strcmp(type, "tmpfs") == 0 || strcmp(type, "ramfs") == 0,
        .is_anonymous = is_anonymous(fields[FIELD_ROOT]),
    };
    return mount->point[0] == '/' && mount->point[1] != '\0';
}

enum status mounts_parse(struct view text, struct arena *arena, struct mounts *mounts)
{
    assert(text.data != NULL && arena != NULL && mounts != NULL);
    size_t lines = 1;
    for (size_t i = 0; i < text.length; i++) {
        lines += text.data[i] == '\n';
    }
    char *rest = arena_take(arena, text.length + 1, 1);
    *mounts = (struct mounts){.items = arena_take(arena, lines, sizeof *mounts->items)};
    if (rest == NULL || mounts->items == NULL) {
        return STATUS_LIMIT;
    }
    memcpy(rest, text.data, text.length);
    while (rest != NULL) {
        struct mount mount;
        if (!parse_line(strsep(&rest, "\n"), &mount)) {
            continue;
        }
        size_t at = 0;
        while (at < mounts->count && strcmp(mounts->items[at].point, mount.point) != 0) {
            at++;
        }
        assert(at < lines);
        mounts->items[at] = mount;
        mounts->count += at == mounts->count;
    }
    return STATUS_OK;
}

const struct mount *mounts_find(const struct mounts *mounts, const char *path)
{
    assert(mounts != NULL && path != NULL);
    const struct mount *found = NULL;
    for (size_t i = 0; i < mounts->count; i++) {
        const struct mount *mount = &mounts->items[i];
        size_t length = strlen(mount->point);
        bool contains = strncmp(path, mount->point, length) == 0 &&
                        (path[length] == '\0' || path[length] == '/');
        if (contains && (found == NULL || length > strlen(found->point))) {
            found = mount;
        }
    }
    return found;
}
