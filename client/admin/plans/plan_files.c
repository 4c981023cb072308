/* Plan files: JSON through jansson, CSV through client/util/csv.h. */
#include "client/admin/plans/plan_files.h"

#include <assert.h>
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "client/util/csv.h"
#include "client/util/json_text.h"
#include "io/config_file.h"

enum { MAX_FILE_MIB = 64, READ_BYTES = 64 * 1024 };

const char *plan_read_file(struct arena *arena, const char *path, const char **text)
{
    assert(path != NULL);
    /* Read to the end, not by size: the path may be /dev/stdin. */
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return text_format(arena, "cannot read %s: %s", path, strerror(errno));
    }
    struct buffer bytes = {0};
    size_t count = READ_BYTES;
    while (count == READ_BYTES && bytes.length <= (size_t)MAX_FILE_MIB << 20) {
        count = fread(buffer_extend(&bytes, READ_BYTES), 1, READ_BYTES, file);
        bytes.length -= READ_BYTES - count;
    }
    const char *error = NULL;
    struct view content;
    if (ferror(file) != 0) {
        error = text_format(arena, "cannot read %s: %s", path, strerror(errno));
    } else if (bytes.length > (size_t)MAX_FILE_MIB << 20) {
        error = text_format(arena, "%s is larger than %d MiB", path, MAX_FILE_MIB);
    } else if (config_file_decode(buffer_view(&bytes), arena, &content) != STATUS_OK) {
        error = text_format(arena, "%s " CONFIG_FILE_NOT_TEXT, path);
    } else {
        *text = text_of(arena, config_file_utf8(content, arena));
    }
    (void)fclose(file);
    buffer_free(&bytes);
    return error;
}

static bool read_int32(const json_t *value, int32_t *number)
{
    json_int_t wide = json_integer_value(value);
    *number = (int32_t)wide;
    return json_is_integer(value) && wide == *number;
}

static bool read_string(struct arena *arena, const json_t *value, const char **text)
{
    *text = text_of(arena, view_text(json_string_value(value)));
    return json_is_string(value);
}

/* Sets `*root`, which the caller releases, and `*list` to its array `field`. */
static const char *open_list(struct arena *arena, const char *text, const char *field,
                             json_t **root, json_t **list)
{
    assert(text != NULL);
    json_error_t error;
    /* Kafka's tools read one document and ignore what follows. */
    *root = json_loads(text, JSON_DISABLE_EOF_CHECK, &error);
    *list = json_object_get(*root, field);
    if (*root == NULL) {
        return text_format(arena, "The input string is not a valid JSON: line %d, column %d: %s",
                           error.line, error.column, error.text);
    }
    const json_t *version = json_object_get(*root, "version");
    if (version != NULL && json_integer_value(version) != 1) {
        return "Not supported version field value: it must be 1";
    }
    return json_is_array(*list) ? NULL : text_format(arena, "Missing %s field", field);
}

static const char *read_replicas(struct arena *arena, const json_t *item, struct plan_entry *entry)
{
    assert(entry->replicas.count == 0);
    const json_t *replicas = json_object_get(item, "replicas");
    const json_t *log_dirs = json_object_get(item, "log_dirs");
    if (json_array_size(replicas) == 0) {
        return "Partition replica list cannot be empty";
    }
    if (log_dirs != NULL && json_array_size(log_dirs) != json_array_size(replicas)) {
        return "Size of replicas list is different from size of log dirs list";
    }
    for (size_t i = 0; i < json_array_size(replicas); i++) {
        int32_t id;
        const char *log_dir = PLAN_ANY_LOG_DIR;
        if (i >= INT16_MAX || !read_int32(json_array_get(replicas, i), &id) ||
            (log_dirs != NULL && !read_string(arena, json_array_get(log_dirs, i), &log_dir))) {
            return "\"replicas\" must be a list of broker ids, and \"log_dirs\" one of strings";
        }
        if (ints_contain(entry->replicas, id)) {
            return "Partition replica lists may not contain duplicate entries";
        }
        ints_add(arena, &entry->replicas, id);
        strings_add(arena, &entry->log_dirs, log_dir);
    }
    return NULL;
}

static const char *read_entry(struct arena *arena, const json_t *item, enum plan_kind kind,
                              struct plan_entry *entry)
{
    if (!read_string(arena, json_object_get(item, "topic"), &entry->key.topic) ||
        !read_int32(json_object_get(item, "partition"), &entry->key.partition)) {
        return "Expected a string \"topic\" and an integer \"partition\"";
    }
    if (kind == PLAN_OFFSETS) {
        const json_t *offset = json_object_get(item, "offset");
        entry->offset = json_integer_value(offset);
        return json_is_integer(offset) ? NULL : "Expected an integer \"offset\"";
    }
    return kind == PLAN_REPLICAS ? read_replicas(arena, item, entry) : NULL;
}

static int compare_entries(const void *a, const void *b)
{
    const struct plan_entry *left = a;
    const struct plan_entry *right = b;
    assert((left->group == NULL) == (right->group == NULL));
    int order = admin_compare_partitions(a, b);
    return order != 0 || left->group == NULL ? order : strcmp(left->group, right->group);
}

static const char *sort_distinct(struct arena *arena, struct plan *plan)
{
    ARRAY_SORT(*plan, compare_entries);
    for (int32_t i = 1; i < plan->count; i++) {
        if (compare_entries(&plan->items[i - 1], &plan->items[i]) == 0) {
            return text_format(arena, "The file contains duplicate topic partitions: %s",
                               admin_partition_name(arena, plan->items[i].key));
        }
    }
    return NULL;
}

const char *plan_parse(struct arena *arena, const char *text, enum plan_kind kind,
                       struct plan *plan)
{
    json_t *root;
    json_t *list;
    const char *error = open_list(arena, text, "partitions", &root, &list);
    *plan = (struct plan){0};
    for (size_t i = 0; error == NULL && i < json_array_size(list); i++) {
        error = read_entry(arena, json_array_get(list, i), kind, ARRAY_PUSH(arena, *plan));
        if (error != NULL) {
            error = text_format(arena, "%s (entry %zu of \"partitions\")", error, i + 1);
        }
    }
    json_decref(root);
    return error != NULL ? error : sort_distinct(arena, plan);
}

const char *plan_load(struct arena *arena, const char *path, enum plan_kind kind, struct plan *plan)
{
    const char *text = "";
    const char *error = plan_read_file(arena, path, &text);
    return error != NULL ? error : plan_parse(arena, text, kind, plan);
}

const char *plan_format(struct arena *arena, struct plan plan)
{
    struct strings entries = {0};
    EACH(entry, plan) {
        assert(entry->log_dirs.count == entry->replicas.count);
        struct strings log_dirs = {0};
        EACH(log_dir, entry->log_dirs) {
            strings_add(arena, &log_dirs, json_text_quote(arena, *log_dir));
        }
        strings_add(arena, &entries,
                    text_format(arena,
                                "{\"topic\":%s,\"partition\":%d,\"replicas\":[%s],"
                                "\"log_dirs\":[%s]}",
                                json_text_quote(arena, entry->key.topic), entry->key.partition,
                                ints_join(arena, entry->replicas, ","),
                                strings_join(arena, log_dirs, ",")));
    }
    return text_format(arena, "{\"version\":1,\"partitions\":[%s]}",
                       strings_join(arena, entries, ","));
}

const char *plan_parse_topics(struct arena *arena, const char *text, struct strings *topics)
{
    json_t *root;
    json_t *list;
    const char *error = open_list(arena, text, "topics", &root, &list);
    *topics = (struct strings){0};
    for (size_t i = 0; error == NULL && i < json_array_size(list); i++) {
        if (!read_string(arena, json_object_get(json_array_get(list, i), "topic"),
                         ARRAY_PUSH(arena, *topics))) {
            error =
                text_format(arena, "Expected a string \"topic\" (entry %zu of \"topics\")", i + 1);
        }
    }
    json_decref(root);
    int32_t count = topics->count;
    strings_sort_unique(topics);
    return error != NULL || topics->count == count
               ? error
               : "List of topics to reassign contains duplicate entries";
}

static bool read_csv_entry(struct arena *arena, struct strings fields, const char *only_group,
                           struct plan_entry *entry)
{
    assert(entry->group == NULL);
    fields.count -= text_trim(arena, fields.items[fields.count - 1])[0] == '\0'; /* a last comma */
    if (fields.count != 4 && (fields.count != 3 || only_group == NULL)) {
        return false;
    }
    const char *const *last = &fields.items[fields.count - 3];
    entry->group = fields.count == 4 ? fields.items[0] : only_group;
    entry->key.topic = text_trim(arena, last[0]);
    return text_to_int32(text_trim(arena, last[1]), &entry->key.partition) &&
           text_to_int64(text_trim(arena, last[2]), INT64_MIN, INT64_MAX, &entry->offset);
}

const char *plan_parse_csv(struct arena *arena, const char *text, const char *only_group,
                           struct plan *plan)
{
    *plan = (struct plan){0};
    for (int record = 1; *text != '\0'; record++) {
        struct strings fields;
        bool is_valid = csv_read_record(arena, &text, &fields);
        assert(fields.count > 0);
        bool is_blank = fields.count == 1 && text_trim(arena, fields.items[0])[0] == '\0';
        if (!is_valid ||
            (!is_blank && !read_csv_entry(arena, fields, only_group, ARRAY_PUSH(arena, *plan)))) {
            return text_format(arena, "Line %d of the CSV file is not %stopic,partition,offset",
                               record, only_group != NULL ? "[group,]" : "group,");
        }
    }
    return sort_distinct(arena, plan);
}
