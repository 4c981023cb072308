/* Compaction compares the bytes of keys, so their members have Confluent's order. */
#include "features/registry/records.h"

#include <assert.h>
#include <inttypes.h>

#include "base/base64.h"
#include "schema/util/binary.h"
#include "features/registry/names.h"

static const char *const setting_types[] = {"CONFIG", "MODE", NULL};

static struct doc *new_key(struct task *task, const char *type, const char *subject)
{
    struct doc *key = doc_object(task);
    doc_set_text(task, key, "keytype", type);
    doc_set_text(task, key, "subject", *subject != 0 ? subject : NULL);
    return key;
}

static void add(struct changes *changes, struct doc *key, int magic, const struct doc *value)
{
    struct task *task = changes->task;
    doc_set_integer(task, key, "magic", magic);
    *VECTOR_NEW(task, &changes->records, struct topic_record) = (struct topic_record){
        doc_print(task, key, 0), value != NULL ? doc_print(task, value, 0) : NULL};
}

static struct doc *with_version(struct task *task, struct doc *object, const char *subject,
                                int32_t number)
{
    assert(number > 0);
    doc_set_text(task, object, "subject", subject);
    doc_set_integer(task, object, "version", number);
    return object;
}

void records_put_version(struct changes *changes, const char *subject,
                         const struct version_record *version)
{
    struct task *task = changes->task;
    struct doc *value = with_version(task, doc_object(task), subject, version->number);
    assert(version->id >= 0);
    doc_set_integer(task, value, "id", version->id);
    if (!uuid_equal(version->guid, content_digest(task, &version->content))) {
        /* Records carry the GUID, so it must not depend on how a registry computes it. */
        doc_set_text(task, value, "md5",
                     binary_base64(task, (struct view){version->guid.bytes, UUID_BYTES}));
    }
    content_write(task, &version->content, value);
    doc_set(task, value, "deleted", doc_boolean(task, version->is_deleted));
    add(changes, with_version(task, new_key(task, "SCHEMA", ""), subject, version->number), 1,
        value);
}

void records_remove_version(struct changes *changes, const struct version *version)
{
    struct task *task = changes->task;
    assert(version->is_deleted);
    add(changes,
        with_version(task, new_key(task, "SCHEMA", ""), version->subject->name, version->number), 1,
        NULL);
}

void records_delete_subject(struct changes *changes, const char *subject, int32_t up_to)
{
    struct task *task = changes->task;
    add(changes, new_key(task, "DELETE_SUBJECT", subject), 0,
        with_version(task, doc_object(task), subject, up_to));
}

void records_set(struct changes *changes, const char *subject, enum setting setting,
                 const struct doc *value)
{
    struct task *task = changes->task;
    struct doc *stored = doc_object(task);
    doc_set_text(task, stored, "subject", *subject != 0 ? subject : NULL);
    EACH_IN(const struct doc_member, member, doc_items(value, DOC_OBJECT)) {
        doc_set(task, stored, member->name, member->value);
    }
    if (*subject == 0) { /* the key has two spellings, and compaction would keep the other */
        struct doc *other = new_key(task, setting_types[setting], "");
        doc_set(task, other, "subject", doc_new(task, DOC_NULL, "null"));
        add(changes, other, 0, value != NULL ? stored : NULL);
    }
    add(changes, new_key(task, setting_types[setting], subject), 0, value != NULL ? stored : NULL);
}

void records_set_context(struct changes *changes, const char *prefix, bool exists)
{
    struct task *task = changes->task;
    struct doc *parts[] = {new_key(task, "CONTEXT", ""), doc_object(task)};
    assert(*prefix != 0);
    for (int i = 0; i < 2; i++) {
        doc_set_text(task, parts[i], "tenant", "default");
        doc_set_text(task, parts[i], "context", name_of_context(task, prefix));
    }
    add(changes, parts[0], 0, exists ? parts[1] : NULL);
}

void records_add_marker(struct changes *changes, const struct catalog *catalog, const char *token)
{
    struct task *task = changes->task;
    struct doc *value = doc_object(task);
    struct doc *ids = doc_object(task);
    assert(changes->records.count > 0);
    EACH_HASHED(const struct context, context, catalog->contexts) {
        /* Only a soft-deleted version can be removed, so a live one keeps its id in the log. */
        const struct entry *highest = catalog_entry(context, context->max_id);
        if (context->max_id > 0 &&
            (highest == NULL || catalog_uses(task, highest, false).count == 0)) {
            doc_set_integer(task, ids, name_of_context(task, context->prefix), context->max_id);
        }
    }
    doc_set_text(task, value, "write", token);
    doc_set(task, value, "maxIds", ids);
    doc_set(task, value, "legacyDefault", doc_boolean(task, !catalog->is_from_0_3));
    *VECTOR_NEW(task, &changes->records, struct topic_record) =
        (struct topic_record){RECORDS_MARKER_KEY, doc_print(task, value, 0)};
}

/* Replay -------------------------------------------------------------------------------------- */

static struct context *note_id(struct task *task, struct catalog *catalog, const char *subject,
                               int32_t id)
{
    struct context *context =
        catalog_add_context(catalog, name_context(task, name_qualify(task, "", subject)));
    context->max_id = id > context->max_id ? id : context->max_id;
    return context;
}

static bool read_guid(struct task *task, const struct doc *value, struct uuid *guid)
{
    const char *text = doc_get_text(task, value, "md5");
    struct view bytes;
    if (text != NULL && base64_decode(&task->arena, view_text(text), &bytes) &&
        bytes.length == UUID_BYTES) {
        memcpy(guid->bytes, bytes.data, UUID_BYTES);
        return true;
    }
    return guid_parse(doc_get_text(task, value, "guid"), guid);
}

static void replay_version(struct task *task, struct catalog *catalog, const char *subject,
                           int32_t number, const struct doc *value, int64_t timestamp,
                           bool is_foreign)
{
    int32_t id = member_number(task, value, "id", -1);
    if (number <= 0 || (value != NULL && id < 0)) {
        task_reject(task, "It has no version or no id");
    }
    if (value == NULL) {
        struct version *version = catalog_version(catalog_subject(catalog, subject), number, true);
        if (version != NULL) {
            catalog_remove_version(catalog, version);
        }
        return;
    }
    struct context *context = note_id(task, catalog, subject, id);
    struct entry *entry = catalog_entry(context, id);
    struct content content = content_read(task, value);
    bool is_deleted = doc_is_true(doc_get(task, value, "deleted"));
    struct uuid guid;
    if (entry == NULL) {
        entry = catalog_add_entry(task, context, id, &content,
                                  read_guid(task, value, &guid) ? &guid : NULL);
        entry->is_foreign = is_foreign;
    } else if (!same_text(entry->text, content.text)) {
        task_reject(task, "Id %d already has another schema", id);
    }
    context->is_listed = true;
    catalog_put_version(catalog, subject, number, entry, is_deleted)->timestamp = timestamp;
}

static void clear_deleted(struct task *task, struct catalog *catalog, const char *scope)
{
    struct vector deleted = {0};
    EACH_HASHED(const struct subject, subject, catalog->subjects) {
        bool is_inside = *name_local(scope) == 0 ? name_matches(subject->name, scope)
                                                 : same_text(subject->name, scope);
        EACH_IN(const struct version, version, subject->versions) {
            if (is_inside && version->is_deleted) {
                vector_add(task, &deleted, version);
            }
        }
    }
    EACH_IN(struct version, version, deleted) {
        catalog_remove_version(catalog, version);
    }
}

void records_replay(struct task *task, struct catalog *catalog, const struct record *record,
                    bool is_foreign)
{
    const struct doc *key = doc_parse(task, record->key.data != NULL ? record->key : VIEW_EMPTY, 0);
    const struct doc *value = record->value.length > 0 ? doc_parse(task, record->value, 0) : NULL;
    const char *type = doc_get_text(task, key, "keytype");
    const char *subject = doc_get_text(task, key, "subject");
    const char *context = doc_get_text(task, key, "context");
    int setting = word_index(setting_types, type);
    int64_t expected = record->offset;
    subject = name_qualify(task, "", subject != NULL ? subject : "");
    catalog->has_redpanda_records |=
        doc_to_integer(doc_get(task, key, "seq"), 0, INT64_MAX, &expected);
    if (same_text(type, "SCHEMA") && value != NULL) {
        /* Data in other topics may use the id, even if this record is skipped. */
        note_id(task, catalog, subject, member_number(task, value, "id", 0));
    }
    if (expected != record->offset && value != NULL) { /* a tombstone repeats an earlier key */
        task_reject(task,
                    "Redpanda wrote it for offset %" PRId64
                    ". Either that write lost a race, or the topic was copied without its offsets",
                    expected);
    }
    if (same_text(type, "SCHEMA")) {
        replay_version(task, catalog, subject, member_number(task, key, "version", 0), value,
                       record->timestamp, is_foreign);
    } else if (setting >= 0) {
        catalog_set(catalog, subject, setting,
                    doc_is(value, DOC_OBJECT) ? doc_print(task, value, 0) : NULL);
    } else if (same_text(type, "DELETE_SUBJECT")) {
        int32_t up_to = member_number(task, value, "version", 0);
        EACH_IN(struct version, version, catalog_versions(catalog_subject(catalog, subject))) {
            version->is_deleted |= version->number <= up_to;
        }
    } else if (same_text(type, "CLEAR_SUBJECT") && value != NULL) {
        clear_deleted(task, catalog, subject);
    } else if (same_text(type, "CONTEXT") && context != NULL) {
        note_id(task, catalog, task_format(task, ":%s:", context), 0)->is_listed = value != NULL;
    } else if (same_text(type, "NOOP")) {
        const struct doc *ids = doc_get(task, value, "maxIds");
        if (ids != NULL) {
            catalog->is_from_0_3 = !doc_is_true(doc_get(task, value, "legacyDefault"));
        }
        EACH_IN(const struct doc_member, member, doc_items(ids, DOC_OBJECT)) {
            note_id(task, catalog, task_format(task, ":%s:", member->name),
                    member_number(task, ids, member->name, 0));
        }
    }
}
