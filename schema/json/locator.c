/* URI references (RFC 3986, section 5) and JSON pointers (RFC 6901). */
#include "schema/json/locator.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* The length of "scheme:" or "scheme://host"; 0 for a relative reference. */
static size_t origin_length(const char *uri)
{
    size_t length = strcspn(uri, ":/#");
    if (uri[length] != ':') {
        return 0;
    }
    return strncmp(uri + length, "://", 3) == 0 ? length + 3 + strcspn(uri + length + 3, "/")
                                                : length + 1;
}

static size_t folder_length(const char *uri, size_t origin, size_t length)
{
    assert(origin <= length);
    while (length > origin && uri[length - 1] != '/') {
        length--;
    }
    return length;
}

/* The result has no fragment. */
static const char *resolve(struct task *task, const char *base, const char *reference)
{
    const char *path = task_copy(task, reference, strcspn(reference, "#"));
    if (*path == 0 || origin_length(path) > 0) {
        return *path == 0 ? base : path;
    }
    task_step(task, strlen(base) / 32);
    size_t origin = origin_length(base);
    size_t kept = *path == '/' ? origin : folder_length(base, origin, strlen(base));
    while (strncmp(path, "./", 2) == 0 || strncmp(path, "../", 3) == 0) {
        kept = path[1] == '.' && kept > origin ? folder_length(base, origin, kept - 1) : kept;
        path += path[1] == '.' ? 3 : 2;
    }
    return task_format(task, "%.*s%s%s", (int)kept, base,
                       origin > 0 && kept == origin && *path != '/' ? "/" : "", path);
}

static const char **base_of(struct locator *locator, const struct doc *object)
{
    return dict_of_pair(locator->task, &locator->bases, object, NULL, sizeof(const char *));
}

static void index_doc(struct locator *locator, const char *base, const struct doc *doc,
                      const char *id_key)
{
    struct task *task = locator->task;
    const char *id = doc_get_text(task, doc, id_key);
    const char *anchor = doc_get_text(task, doc, "$anchor");
    anchor = anchor != NULL ? anchor : doc_get_text(task, doc, "$dynamicAnchor");
    if (id != NULL) {
        base = resolve(task, base, id);
        dict_add(task, &locator->by_uri, base, doc);
        anchor = strchr(id, '#') != NULL ? strchr(id, '#') + 1 : anchor;
    }
    if (anchor != NULL) {
        dict_add(task, &locator->by_uri, task_format(task, "%s#%s", base, anchor), doc);
    }
    if (doc_get(task, doc, "$ref") != NULL) {
        *base_of(locator, doc) = base;
    }
    EACH_IN(const struct doc_member, member, doc_items(doc, DOC_OBJECT)) {
        index_doc(locator, base, member->value, id_key);
    }
    EACH_IN(const struct doc, item, doc_items(doc, DOC_ARRAY)) {
        index_doc(locator, base, item, id_key);
    }
}

void locator_add(struct locator *locator, const char *name, const struct doc *root)
{
    const char *draft = doc_get_text(locator->task, root, "$schema");
    const char *base = resolve(locator->task, "", name);
    dict_add(locator->task, &locator->by_uri, base, root);
    index_doc(locator, base, root,
              draft != NULL && strstr(draft, "draft-04") != NULL ? "id" : "$id");
}

static const struct doc *follow(struct task *task, const struct doc *doc, const char *at)
{
    while (doc != NULL && *at == '/') {
        struct sink step = {task};
        for (at++; *at != 0 && *at != '/'; at++) {
            if (at[0] == '~' && (at[1] == '0' || at[1] == '1')) {
                sink_byte(&step, *++at == '0' ? '~' : '/');
            } else if (at[0] == '%' && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2])) {
                sink_byte(&step, (unsigned)strtoul((const char[]){at[1], at[2], 0}, NULL, 16));
                at += 2;
            } else {
                sink_bytes(&step, at, 1);
            }
        }
        int64_t index;
        bool is_item = doc_items(doc, DOC_ARRAY).count > 0 &&
                       doc_to_integer(&(struct doc){DOC_NUMBER, sink_string(&step)}, 0,
                                      doc->items.count - 1, &index);
        doc = is_item ? doc->items.items[index] : doc_get(task, doc, sink_string(&step));
    }
    return doc;
}

const struct doc *locator_find(struct locator *locator, const struct doc *object)
{
    struct task *task = locator->task;
    const char *reference = doc_get_text(task, object, "$ref");
    const char *base = *base_of(locator, object);
    assert(reference != NULL && base != NULL);
    const char *fragment = strchr(reference, '#') != NULL ? strchr(reference, '#') + 1 : "";
    const char *uri = resolve(task, base, reference);
    if (dict_get(task, &locator->by_uri, uri) == NULL) {
        uri = resolve(task, "", reference); /* a reference is usually named as it is written */
    }
    const struct doc *root = dict_get(task, &locator->by_uri, uri);
    if (*fragment == 0 || *fragment == '/') {
        const struct doc *target = follow(task, root, fragment);
        /* Generators give subschemas an "$id", and still point into the whole document. */
        return target != NULL || *reference != '#'
                   ? target
                   : follow(task, dict_get(task, &locator->by_uri, ""), fragment);
    }
    const char *id = doc_get_text(task, root, "$id");
    const struct doc *target =
        dict_get(task, &locator->by_uri, task_format(task, "%s#%s", uri, fragment));
    return target != NULL || id == NULL
               ? target
               : dict_get(task, &locator->by_uri,
                          task_format(task, "%s#%s", resolve(task, uri, id), fragment));
}
