/* As in Confluent's deserializers, an id in a header takes precedence over one in the prefix. */
#include "broker/api/records/schema_ids.h"

#include <assert.h>
#include <string.h>

#include "base/memory.h"

_Static_assert((int)SCHEMA_ID_BYTES <= RECORD_STREAM_OBSERVED_BYTES &&
                   sizeof "__value_schema_id" - 1 <= RECORD_STREAM_OBSERVED_BYTES,
               "ids and header names are observed whole");

void schema_ids_observe(void *context, enum record_part part, struct view start, size_t length)
{
    struct schema_ids *ids = context;
    size_t size = start.length > 0 && start.data[0] == 0 ? 1 + sizeof(int32_t) : SCHEMA_ID_BYTES;
    assert(start.length <= length);
    for (int i = 0; i < 2; i++) {
        bool is_data = part == (i == 0 ? RECORD_KEY : RECORD_VALUE);
        if (part == RECORD_HEADER_KEY) {
            ids->sides[i].is_next_header =
                start.length == length &&
                view_is(start, i == 0 ? "__key_schema_id" : "__value_schema_id");
        } else if (is_data || (part == RECORD_HEADER_VALUE && ids->sides[i].is_next_header)) {
            ids->sides[i].is_null = is_data ? start.data == NULL : ids->sides[i].is_null;
            ids->sides[i].has_id = start.data != NULL && start.length >= size && start.data[0] <= 1;
            ids->sides[i].id = (struct schema_id){.is_of_value = i == 1};
            if (ids->sides[i].has_id) {
                memcpy(ids->sides[i].id.bytes, start.data, size);
            }
        }
    }
}

static bool add(struct schema_ids *ids, const struct schema_id *id)
{
    assert(ids->count <= SCHEMA_IDS_MAX && id->bytes[0] <= 1);
    for (int i = 0; i < ids->count; i++) {
        if (memcmp(&ids->items[i], id, sizeof *id) == 0) {
            return true;
        }
    }
    if (ids->count == SCHEMA_IDS_MAX) {
        return false;
    }
    ids->items = memory_resize(ids->items, (size_t)ids->count + 1, sizeof *id);
    ids->items[ids->count++] = *id;
    return true;
}

const char *schema_ids_add_record(struct schema_ids *ids, const struct topic_settings *settings)
{
    assert(topic_settings_validate_schemas(settings));
    for (int i = 0; i < 2; i++) {
        if (settings->subject_strategies[i] == SUBJECT_NOT_VALIDATED || ids->sides[i].is_null) {
            continue;
        }
        if (!ids->sides[i].has_id) {
            return i == 0
                       ? "The key has no schema id, which confluent.key.schema.validation requires"
                       : "The value has no schema id, which confluent.value.schema.validation "
                         "requires";
        }
        if (!add(ids, &ids->sides[i].id)) {
            return "A batch may have at most 256 different schema ids";
        }
    }
    return NULL;
}
