/* A missing claim means no groups: providers omit it for such users. */
#include "security/oauth/groups.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/sorted.h"
#include "security/setting.h"

/* A claim's own name may have dots, so the longest name that exists wins at each level. */
static const json_t *find_claim(const json_t *claims, const char *path)
{
    char *copy = memory_copy_text(path);
    const json_t *found = claims;
    for (size_t at = 0, total = strlen(path); found != NULL && at < total;) {
        const json_t *object = found;
        char *dot;
        memcpy(copy, path, total + 1);
        while ((found = json_object_get(object, copy + at)) == NULL &&
               (dot = strrchr(copy + at, '.')) != NULL) {
            *dot = '\0';
        }
        at += strlen(copy + at) + 1;
    }
    free(copy);
    return found;
}

/* Entra ID replaces a long list with a link, or with a flag. */
static bool is_left_out(const struct jwt *jwt, const char *path)
{
    return json_object_get(json_object_get(jwt->claims, "_claim_names"), path) != NULL ||
           (strcmp(path, "groups") == 0 && json_is_true(json_object_get(jwt->claims, "hasgroups")));
}

/* Appends a struct view for each name. */
static bool list_names(const json_t *claim, char delimiter, struct buffer *names)
{
    struct view rest = view_text(json_string_value(claim));
    struct view name = rest;
    if (json_is_string(claim) && delimiter == '\0') {
        buffer_append(names, &name, sizeof name);
    }
    while (delimiter != '\0' && setting_take_item(&rest, delimiter, &name)) {
        buffer_append(names, &name, sizeof name);
    }
    for (size_t i = 0; i < json_array_size(claim); i++) {
        name = view_text(json_string_value(json_array_get(claim, i)));
        if (name.data == NULL) {
            return false;
        }
        buffer_append(names, &name, sizeof name);
    }
    return json_is_string(claim) || json_is_array(claim);
}

static int compare_names(const void *a, const void *b)
{
    return view_compare(*(const struct view *)a, *(const struct view *)b);
}

static bool join_names(struct buffer *names, struct buffer *text)
{
    struct view *items = (struct view *)(void *)names->data;
    size_t count = names->length / sizeof *items;
    sort_items(items, count, sizeof *items, compare_names);
    for (size_t i = 0; i < count; i++) {
        if (memchr(items[i].data, '\n', items[i].length) != NULL) {
            return false;
        }
        if (items[i].length > 0 && (i == 0 || !view_equal(items[i], items[i - 1]))) {
            buffer_append(text, items[i].data, items[i].length);
            buffer_append(text, "\n", 1);
        }
    }
    return true;
}

bool jwt_read_groups(const struct jwt *jwt, const char *path, char delimiter, char **groups,
                     struct security_failure *failure)
{
    const json_t *claim = find_claim(jwt->claims, path);
    *groups = NULL;
    if (claim == NULL || json_is_null(claim)) {
        return !is_left_out(jwt, path) ||
               security_fail(failure,
                             "the provider has left the claim '%s' out of the token, because the "
                             "user has too many groups; use app roles, or filter the groups",
                             path);
    }
    struct buffer names = {0};
    struct buffer text = {0};
    bool is_read = false;
    if (!list_names(claim, delimiter, &names) || !join_names(&names, &text)) {
        security_fail(failure, "the token's claim '%s' is not a list of names", path);
    } else if (text.length > SASL_GROUPS_MAX_BYTES) {
        security_fail(failure, "the groups in the token's claim '%s' have more than 32 KiB", path);
    } else {
        *groups = text.length > 0 ? view_copy_text(buffer_view(&text)) : NULL;
        is_read = true;
    }
    buffer_free(&names);
    buffer_free(&text);
    return is_read;
}
