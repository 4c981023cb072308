/* A GUID covers the strings of a contract without separators, so two contracts can share one. Ids
 * therefore follow a digest of their own. */
#include "features/registry/content.h"

#include <assert.h>

#include "security/openssl.h"

const char *const content_rule_lists[] = {"migrationRules", "domainRules", "encodingRules", NULL};

int32_t member_number(struct task *task, const struct doc *object, const char *name,
                      int32_t fallback)
{
    const struct doc *value = doc_get(task, object, name);
    int64_t number = fallback;
    if (value != NULL && value->text != NULL) {
        doc_to_integer(&(struct doc){DOC_NUMBER, value->text}, INT32_MIN, INT32_MAX, &number);
    }
    return (int32_t)number;
}

static const struct doc *member_of_kind(struct task *task, const struct doc *object,
                                        const char *name, enum doc_kind kind)
{
    const struct doc *value = doc_get_present(task, object, name);
    assert(kind >= DOC_STRING);
    if (value != NULL && value->kind != kind) {
        task_reject(task, "\"%s\" must be %s", name,
                    kind == DOC_STRING  ? "a string"
                    : kind == DOC_ARRAY ? "an array"
                                        : "an object");
    }
    return value;
}

struct content content_read(struct task *task, const struct doc *object)
{
    const struct doc *name = member_of_kind(task, object, "schemaType", DOC_STRING);
    const struct doc *text = member_of_kind(task, object, "schema", DOC_STRING);
    const struct doc *references = member_of_kind(task, object, "references", DOC_ARRAY);
    int type =
        name == NULL || *name->text == 0 ? SCHEMA_AVRO : word_index(schema_type_names, name->text);
    if (type < 0) {
        task_reject(task, "The schema type must be AVRO, JSON or PROTOBUF");
    }
    EACH_IN(const struct doc, reference, doc_items(references, DOC_ARRAY)) {
        if (doc_get_text(task, reference, "name") == NULL ||
            doc_get_text(task, reference, "subject") == NULL ||
            member_number(task, reference, "version", 0) == 0) {
            task_reject(task, "A reference needs a name, a subject and a version");
        }
    }
    return (struct content){type, text != NULL ? text->text : "",
                            doc_items(references, DOC_ARRAY).count > 0 ? references : NULL,
                            member_of_kind(task, object, "metadata", DOC_OBJECT),
                            member_of_kind(task, object, "ruleSet", DOC_OBJECT)};
}

void content_write(struct task *task, const struct content *content, struct doc *object)
{
    doc_set_text(task, object, "schemaType", schema_type_names[content->type]);
    doc_set(task, object, "references", content->references);
    doc_set(task, object, "metadata", content->metadata);
    doc_set(task, object, "ruleSet", content->rule_set);
    doc_set_text(task, object, "schema", content->text);
}

/* Clients differ in whether they send members that are null, empty or false. */
static const struct doc *without_defaults(struct task *task, const struct doc *doc)
{
    if (doc->text != NULL) {
        return doc;
    }
    struct doc *copy = doc_new(task, doc->kind, NULL);
    EACH_IN(const struct doc, item, doc_items(doc, DOC_ARRAY)) {
        doc_push(task, copy, without_defaults(task, item));
    }
    EACH_IN(const struct doc_member, member, doc_items(doc, DOC_OBJECT)) {
        const struct doc *value = without_defaults(task, member->value);
        bool is_set = value->items.count > 0 || value->kind == DOC_STRING ||
                      value->kind == DOC_NUMBER || doc_is_true(value);
        doc_set(task, copy, member->name, is_set ? value : NULL);
    }
    return copy;
}

static struct sink schema_bytes(struct task *task, const struct content *content)
{
    struct sink input = {task};
    sink_text(&input, content->text);
    EACH_IN(const struct doc, reference, doc_items(content->references, DOC_ARRAY)) {
        sink_text(&input, doc_get_text(task, reference, "name"));
        sink_text(&input, doc_get_text(task, reference, "subject"));
        for (int shift = 24; shift >= 0; shift -= 8) {
            sink_byte(&input, (uint32_t)member_number(task, reference, "version", 0) >> shift);
        }
    }
    return input;
}

static struct uuid md5_of(const struct sink *input)
{
    struct uuid digest;
    assert(openssl.EVP_Digest != NULL);
    if (openssl.EVP_Digest(input->data, input->length, digest.bytes, NULL, openssl.EVP_md5(),
                           NULL) != 1) {
        task_reject(input->task, "OpenSSL provides no MD5");
    }
    return digest;
}

struct uuid content_digest(struct task *task, const struct content *content)
{
    struct sink input = schema_bytes(task, content);
    for (int i = 0; i < 2; i++) {
        const struct doc *extra = i == 0 ? content->metadata : content->rule_set;
        extra = extra != NULL ? without_defaults(task, extra) : NULL;
        if (extra != NULL && extra->items.count > 0) {
            sink_format(&input, "%c%s", 1 + i, doc_print(task, extra, DOC_SORTED));
        }
    }
    return md5_of(&input);
}

bool content_has_contract(const struct content *content)
{
    return content->metadata != NULL || content->rule_set != NULL;
}

/* A scalar, a sorted set, or a sorted map with its keys. */
static void add_strings(struct sink *input, const struct doc *doc)
{
    struct task *task = input->task;
    struct vector texts = {0};
    if (doc != NULL && doc->text != NULL && doc->kind != DOC_NULL) {
        sink_text(input, doc->text);
    }
    EACH_IN(const struct doc, item, doc_items(doc, DOC_ARRAY)) {
        vector_add(task, &texts, item->text != NULL ? item->text : "");
    }
    EACH_IN(const char, text, vector_sorted(task, texts, order_by_text)) {
        sink_text(input, text);
    }
    EACH_IN(const struct doc_member, member,
            vector_sorted(task, doc_items(doc, DOC_OBJECT), order_by_name)) {
        sink_text(input, member->name);
        add_strings(input, member->value);
    }
}

static void add_members(struct sink *input, const struct doc *object, const char *const *names)
{
    assert(object != NULL);
    for (; *names != NULL; names++) {
        add_strings(input, doc_get(input->task, object, *names));
    }
}

static void add_rule(struct sink *input, const struct doc *rule)
{
    static const char *const modes[] = {"UPGRADE", "DOWNGRADE", "UPDOWN", "WRITE",
                                        "READ",    "WRITEREAD", NULL};
    const char *mode = doc_get_text(input->task, rule, "mode");
    add_members(input, rule, (const char *[]){"name", "doc", NULL});
    sink_byte(input, same_text(doc_get_text(input->task, rule, "kind"), "CONDITION"));
    sink_byte(input, (uint8_t)word_index(modes, mode != NULL ? mode : "WRITEREAD"));
    add_members(input, rule,
                (const char *[]){"type", "tags", "params", "expr", "onSuccess", "onFailure", NULL});
    sink_byte(input, doc_is_true(doc_get(input->task, rule, "disabled")));
}

struct vector content_rules(struct task *task, const struct content *content)
{
    struct vector rules = {0};
    for (const char *const *list = content_rule_lists; *list != NULL; list++) {
        EACH_IN(const struct doc, rule,
                doc_items(doc_get(task, content->rule_set, *list), DOC_ARRAY)) {
            vector_add(task, &rules, rule);
        }
    }
    return rules;
}

struct uuid content_guid(struct task *task, const struct content *content)
{
    struct sink input = schema_bytes(task, content);
    if (content->metadata != NULL) {
        sink_byte(&input, 1);
        add_members(&input, content->metadata,
                    (const char *[]){"tags", "properties", "sensitive", NULL});
    }
    if (content->rule_set != NULL) {
        sink_byte(&input, 1);
    }
    EACH_IN(const struct doc, rule, content_rules(task, content)) {
        add_rule(&input, rule);
    }
    return md5_of(&input);
}
