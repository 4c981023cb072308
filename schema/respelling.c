/* Registries sort members and print numbers in their own way. From a Protobuf descriptor, each
 * release of Confluent's keeps only the parts that it knows. */
#include "schema/respelling.h"

#include <assert.h>
#include <stdlib.h>

#include "schema/protobuf/protobuf.h"

/* Confluent's registry drops an Avro `doc` that is empty. */
static bool is_dropped(enum schema_type type, const struct doc_member *member)
{
    return type == SCHEMA_AVRO && same_text(member->name, "doc") &&
           member->value->kind == DOC_STRING && member->value->text[0] == 0;
}

static int kept_count(enum schema_type type, const struct doc *doc)
{
    int count = doc->items.count;
    EACH_IN(const struct doc_member, member, doc_items(doc, DOC_OBJECT)) {
        count -= is_dropped(type, member);
    }
    return count;
}

static bool same_value(struct task *task, enum schema_type type, const struct doc *a,
                       const struct doc *b)
{
    if (b == NULL || a->kind != b->kind || kept_count(type, a) != kept_count(type, b)) {
        return false;
    }
    bool is_same = a->kind == DOC_NUMBER ? strtold(a->text, NULL) == strtold(b->text, NULL)
                                         : same_text(a->text, b->text);
    task_step(task, 1);
    for (int i = 0; is_same && i < doc_items(a, DOC_ARRAY).count; i++) {
        is_same = same_value(task, type, a->items.items[i], b->items.items[i]);
    }
    EACH_IN(const struct doc_member, member, doc_items(a, DOC_OBJECT)) {
        is_same =
            is_same && (is_dropped(type, member) ||
                        same_value(task, type, member->value, doc_get(task, b, member->name)));
    }
    return is_same;
}

bool schema_is_respelled(struct task *task, const struct schema *original,
                         const struct schema *stored)
{
    assert(original->type == stored->type);
    if (original->is_serialized) {
        return proto_is_abridged(task, original->protobuf, stored->protobuf);
    }
    const char *first = schema_text(task, original, SCHEMA_NORMALIZED);
    const char *second = schema_text(task, stored, SCHEMA_NORMALIZED);
    return original->type == SCHEMA_PROTOBUF
               ? same_text(first, second)
               : same_value(task, original->type, doc_parse(task, view_text(first), 0),
                            doc_parse(task, view_text(second), 0));
}
