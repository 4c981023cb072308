/* Loads a file with its imports, and resolves its names. */
#include "schema/protobuf/model.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "base/base64.h"
#include "schema/protobuf/options.h"

#define DESCRIPTOR_PATH "google/protobuf/descriptor.proto"

struct loader {
    struct task *task;
    bool is_lenient;
    struct dict texts; /* by path; so are the next two */
    struct dict started;
    struct dict loaded;
    const struct proto_file *descriptor; /* the built-in one */
};

static const struct proto_file *load_file(struct loader *loader, const char *text, bool is_strict);

static const struct proto_file *load_import(struct loader *loader, const char *path)
{
    struct task *task = loader->task;
    const struct proto_file *file = dict_get(task, &loader->loaded, path);
    const char *text = dict_get(task, &loader->texts, path);
    text = text != NULL || file != NULL ? text : proto_builtin(task, path);
    if (file != NULL || text == NULL) {
        return file;
    }
    if (!dict_add(task, &loader->started, path, path)) {
        task_reject(task, "The import \"%.200s\" imports itself", path);
    }
    task_enter(task);
    file = load_file(loader, text, false);
    task_leave(task);
    dict_add(task, &loader->loaded, path, file);
    return file;
}

static void load_imports(struct loader *loader, struct proto_file *file, bool is_strict)
{
    struct task *task = loader->task;
    struct dict seen = {0};
    EACH_IN(struct proto_import, import, file->imports) {
        import->file = load_import(loader, import->path);
        if (import->file == NULL && is_strict) {
            task_reject(task, "The import \"%.200s\" is not among the references", import->path);
        }
    }
    vector_add(task, &file->visible, file);
    for (int i = 0; i < file->visible.count; i++) {
        const struct proto_file *from = file->visible.items[i];
        task_step(task, (size_t)from->imports.count);
        EACH_IN(const struct proto_import, import, from->imports) {
            if (import->file != NULL && (i == 0 || same_text(import->modifier, "public")) &&
                dict_add(task, &seen, import->path, import)) {
                vector_add(task, &file->visible, import->file);
            }
        }
    }
}

static void define(struct task *task, struct proto_file *file, struct proto_decl *decl)
{
    const char *scope = decl->parent != NULL ? decl->parent->full : "";
    assert(scope != NULL);
    if (!proto_is_name(decl->name, decl == file->root) &&
        (decl != file->root || *decl->name != 0)) {
        task_reject(task, "'%.200s' is not a valid name", decl->name);
    }
    decl->full = *scope != 0 ? task_format(task, "%s.%s", scope, decl->name) : decl->name;
    decl->by_number = vector_sorted(task, decl->members, proto_order_by_number);
    if (!dict_add(task, &file->symbols, decl->full, decl)) {
        task_reject(task, "'%.200s' is defined twice", decl->full);
    }
}

static void resolve_link(struct task *task, const struct proto_decl *decl, struct proto_link *link,
                         bool is_strict)
{
    if (link->name == NULL) {
        return;
    }
    link->target = proto_lookup(task, decl->parent, link->name, true);
    if (link->target == NULL && is_strict) {
        EACH_IN(const struct proto_import, import, decl->file->imports) {
            if (import->file == NULL) {
                task_reject(task,
                            "The type '%.200s' is not defined, and the import \"%.200s\" is not "
                            "among the references",
                            link->name, import->path);
            }
        }
        task_reject(task,
                    "The type '%.200s' of '%.200s' is not defined in the schema or its imports",
                    link->name, decl->full);
    }
    bool takes_enum = decl->kind == DECL_FIELD && link == &decl->value && decl->type != PROTO_GROUP;
    if (link->target != NULL && link->target->kind == DECL_ENUM && !takes_enum) {
        task_reject(task, "The type '%.200s' of '%.200s' must be a message", link->name,
                    decl->full);
    }
}

static void resolve(struct task *task, struct proto_decl *decl, bool is_strict)
{
    int scalar = word_index(proto_type_names, decl->value.name);
    resolve_link(task, decl, &decl->input, is_strict);
    if (decl->kind == DECL_FIELD && scalar > 0 && decl->type != PROTO_GROUP) {
        decl->type = scalar;
        return;
    }
    resolve_link(task, decl, &decl->value, is_strict);
    const struct proto_decl *target = decl->value.target;
    if (decl->type != PROTO_GROUP) {
        decl->type = target == NULL              ? PROTO_UNRESOLVED
                     : target->kind == DECL_ENUM ? PROTO_ENUM
                                                 : PROTO_MESSAGE;
    } else if (target == NULL || target->parent != decl->parent ||
               strcasecmp(target->name, decl->name) != 0 || target->is_inline) {
        task_reject(task, "The group '%.200s' needs a message of its own beside it", decl->full);
    } else {
        ((struct proto_decl *)decl->parent->messages.items[target->number])->is_inline = true;
    }
}

static void interpret_options(struct loader *loader, struct proto_file *file,
                              struct proto_decl *decl)
{
    if (decl->options.count == 0 && decl->encoded_options.length == 0) {
        return;
    }
    if (loader->descriptor == NULL) { /* it has no options itself */
        loader->descriptor = load_file(loader, proto_builtin(loader->task, DESCRIPTOR_PATH), false);
    }
    file->descriptor = loader->descriptor;
    if (file->is_serialized) {
        proto_decode_options(loader->task, decl);
    }
    decl->is_map_entry =
        decl->kind == DECL_MESSAGE && same_text(proto_option(decl, "map_entry"), "true") &&
        decl->members.count == 2 && proto_by_number(decl, 1) == decl->members.items[0] &&
        proto_by_number(decl, 2) != NULL;
}

/* Text has at least one character that base64 lacks. */
static struct proto_file *parse_either(struct task *task, const char *text)
{
    struct view bytes;
    bool is_serialized = *text != 0 && strncmp(text, "//", 2) != 0 &&
                         strpbrk(text, " ;{") == NULL &&
                         base64_decode(&task->arena, view_text(text), &bytes);
    struct proto_file *file =
        is_serialized ? proto_read_descriptor(task, bytes) : proto_parse_text(task, text);
    if (file->syntax != NULL && !same_text(file->syntax, "proto2") &&
        !same_text(file->syntax, "proto3")) {
        task_reject(task, "The syntax \"%.100s\" is neither proto2 nor proto3", file->syntax);
    }
    if (file->edition != NULL && !same_text(file->edition, "2023")) {
        task_reject(task, "Only edition 2023 is supported");
    }
    return file;
}

static const struct proto_file *load_file(struct loader *loader, const char *text, bool is_strict)
{
    struct task *task = loader->task;
    struct proto_file *file = parse_either(task, text);
    load_imports(loader, file, is_strict && !loader->is_lenient);
    EACH_IN(struct proto_decl, decl, file->all) {
        define(task, file, decl);
    }
    EACH_IN(struct proto_decl, decl, file->all) {
        resolve(task, decl, is_strict);
    }
    EACH_IN(struct proto_decl, decl, file->all) {
        interpret_options(loader, file, decl);
    }
    for (int i = 0; is_strict && i < file->all.count; i++) {
        proto_validate(task, file->all.items[i]);
    }
    return file;
}

const struct proto_file *proto_load(struct task *task, const struct schema_source *source)
{
    struct loader loader = {task, source->is_lenient};
    for (int i = source->imports.count; i-- > 0;) {
        const struct schema_import *import = source->imports.items[i];
        dict_add(task, &loader.texts, import->name, import->text);
    }
    return load_file(&loader, source->text, source->is_strict);
}
