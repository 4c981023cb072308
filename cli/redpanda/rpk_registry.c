/* rpk registry schema create and get, and subject list and delete. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/command/command.h"
#include "cli/redpanda/rpk_call.h"
#include "schema/schema.h"

struct remote_registry rpk_registry(struct rpk_call *call)
{
    const char *hosts = rpk_value(call, "registry.hosts", getenv("RPK_REGISTRY_HOSTS"));
    struct strings urls =
        text_split(call->arena, hosts != NULL && *hosts != 0 ? hosts : "127.0.0.1", ',');
    EACH(url, urls) {
        if (strstr(*url, "://") == NULL) {
            *url = text_format(call->arena, "http://%s%s", *url,
                               strchr(*url, ':') != NULL ? "" : ":8081");
        }
    }
    return (struct remote_registry){urls, call->login};
}

static const struct doc *call_subject(struct task *task, struct rpk_call *call, const char *method,
                                      const char *suffix, const struct doc *body)
{
    struct remote_registry registry = rpk_registry(call);
    return remote_call(
        task, &registry, method,
        task_format(task, "/subjects/%s%s", remote_quote(task, call->words.items[0]), suffix),
        body);
}

static void print_version(struct task *task, struct rpk_call *call, const struct doc *version)
{
    struct strings cells = text_split(call->arena, "SUBJECT,VERSION,ID,TYPE", ',');
    const char *type = doc_get_text(task, version, "schemaType");
    RPK_ROW(call, &cells, call->words.items[0], remote_member(task, version, "version"),
            remote_member(task, version, "id"), type != NULL ? type : "AVRO");
    rpk_print_table(cells, 4);
}

static void create(struct task *task, void *context)
{
    struct rpk_call *call = context;
    const char *path = rpk_value(call, "schema", NULL);
    struct strings triples = rpk_list(call, "references");
    struct doc *references = doc_array(task);
    struct doc *body = doc_object(task);
    const char *text = NULL;
    const char *error =
        path != NULL ? props_read_text(call->arena, path, &text) : "--schema must name a file";
    if (error != NULL) {
        task_reject(task, "%s", error);
    }
    EACH(triple, triples) {
        struct strings parts = text_split(call->arena, *triple, ':');
        struct doc *reference = vector_add(task, &references->items, doc_object(task));
        int32_t version = 0;
        if (parts.count != 3 || !text_to_int32(parts.items[2], &version)) {
            task_reject(task, "--references takes NAME:SUBJECT:VERSION");
        }
        doc_set_text(task, reference, "name", parts.items[0]);
        doc_set_text(task, reference, "subject", parts.items[1]);
        doc_set_integer(task, reference, "version", version);
    }
    const char *type = text_upper(
        call->arena, rpk_value(call, "type", schema_type_names[schema_guess_type(text)]));
    doc_set_text(task, body, "schema", text);
    doc_set_text(task, body, "schemaType", strcmp(type, "PROTO") == 0 ? "PROTOBUF" : type);
    doc_set(task, body, "references", references);
    call_subject(task, call, "POST", "/versions", body);
    print_version(task, call, call_subject(task, call, "POST", "", body));
}

static void get(struct task *task, void *context)
{
    struct rpk_call *call = context;
    struct remote_registry registry = rpk_registry(call);
    const struct doc *version = remote_version(task, &registry, call->words.items[0],
                                               rpk_value(call, "schema-version", "latest"));
    if (rpk_switch(call, "print-schema")) {
        puts(remote_member(task, version, "schema"));
    } else {
        print_version(task, call, version);
    }
}

static void list(struct task *task, void *context)
{
    struct rpk_call *call = context;
    struct remote_registry registry = rpk_registry(call);
    struct strings cells = {0};
    const struct doc *subjects =
        remote_call(task, &registry, "GET",
                    rpk_switch(call, "deleted") ? "/subjects?deleted=true" : "/subjects", NULL);
    EACH_IN(const struct doc, subject, doc_items(subjects, DOC_ARRAY)) {
        RPK_ROW(call, &cells, subject->text);
    }
    rpk_print_table(cells, 1);
}

static void delete_subject(struct task *task, void *context)
{
    struct rpk_call *call = context;
    struct strings cells = text_split(call->arena, "SUBJECT,VERSIONS-DELETED", ',');
    const struct doc *versions = call_subject(
        task, call, "DELETE", rpk_switch(call, "permanent") ? "?permanent=true" : "", NULL);
    RPK_ROW(call, &cells, call->words.items[0], doc_print(task, versions, 0));
    rpk_print_table(cells, 2);
}

static int perform(struct rpk_call *call, const char *flags, void (*run)(struct task *, void *))
{
    struct task task;
    rpk_values(call, flags);
    if ((run != list && !rpk_expect_words(call, false)) || !rpk_prepare(call)) {
        return 1;
    }
    task_init(&task);
    int code = task_try(&task, run, call) ? 0 : command_error("%s", task.message);
    task_free(&task);
    return code;
}

int rpk_schema_create(struct rpk_call *call)
{
    return perform(call, "schema|type|references", create);
}

int rpk_schema_get(struct rpk_call *call)
{
    return perform(call, "schema-version|print-schema", get);
}

int rpk_subject_list(struct rpk_call *call)
{
    return perform(call, "deleted", list);
}

int rpk_subject_delete(struct rpk_call *call)
{
    return perform(call, "permanent", delete_subject);
}
