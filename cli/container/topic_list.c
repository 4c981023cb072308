/* Splits as the shell of wurstmeister's image does, where the separator is the value of IFS. */
#include "cli/container/topic_list.h"

#include <assert.h>
#include <string.h>

#include "base/log.h"
#include "base/view_split.h"
#include "broker/config/topic_name.h"
#include "broker/config/value.h"

enum { FIELD_NAME, FIELD_PARTITIONS, FIELD_REPLICAS, FIELD_POLICY, FIELD_COUNT };

static bool parse_count(struct view text, int64_t max, int64_t *count)
{
    *count = -1;
    return text.length == 0 ||
           (config_number_parse(text, count) && (*count == -1 || (*count > 0 && *count <= max)));
}

static enum status parse_entry(struct view entry, struct arena *arena,
                               struct create_topics_request_creatable_topic *topic)
{
    struct view fields[FIELD_COUNT] = {0};
    assert(entry.length > 0);
    for (int i = 0; i < FIELD_COUNT && entry.length > 0; i++) {
        fields[i] = config_trim(view_take_field(&entry, ':'));
    }
    int64_t partitions = 0;
    int64_t replicas = 0;
    struct view why = VIEW_NULL;
    if (entry.length > 0 || topic_name_check(fields[FIELD_NAME], arena, &why) != STATUS_OK ||
        !parse_count(fields[FIELD_PARTITIONS], INT32_MAX, &partitions) ||
        !parse_count(fields[FIELD_REPLICAS], INT16_MAX, &replicas)) {
        return STATUS_INVALID;
    }
    *topic = (struct create_topics_request_creatable_topic){
        .name = fields[FIELD_NAME],
        .num_partitions = (int32_t)partitions,
        .replication_factor = (int16_t)replicas,
        .configs = arena_take(arena, 1, sizeof *topic->configs),
        .configs_count = fields[FIELD_POLICY].length > 0,
    };
    if (topic->configs == NULL) {
        return STATUS_LIMIT;
    }
    topic->configs[0].name = VIEW_LITERAL("cleanup.policy");
    topic->configs[0].value = fields[FIELD_POLICY];
    return fields[FIELD_POLICY].length <= INT16_MAX ? STATUS_OK : STATUS_INVALID;
}

static bool is_listed(const struct create_topics_request *request, struct view name)
{
    for (int32_t i = 0; i < request->topics_count; i++) {
        if (view_equal(request->topics[i].name, name)) {
            return true;
        }
    }
    return false;
}

enum status topic_list_parse(const char *list, const char *separators, struct arena *arena,
                             struct create_topics_request *request)
{
    assert(list != NULL && separators != NULL);
    const char *ends = (const char *)arena_format(arena, "\n%s", separators).data;
    size_t capacity = strlen(list) / 2 + 1;
    *request = create_topics_request_default;
    request->topics = arena_take(arena, capacity, sizeof *request->topics);
    if (ends == NULL || request->topics == NULL) {
        return STATUS_LIMIT;
    }
    for (list += strspn(list, ends); *list != '\0'; list += strspn(list, ends)) {
        size_t length = strcspn(list, ends);
        struct view entry = config_trim((struct view){(const uint8_t *)list, length});
        list += length;
        struct create_topics_request_creatable_topic topic;
        enum status status =
            entry.length > 0 ? parse_entry(entry, arena, &topic) : STATUS_NOT_FOUND;
        if (status == STATUS_LIMIT) {
            return status;
        }
        if (status == STATUS_INVALID) {
            log_error("container",
                      "KAFKA_CREATE_TOPICS: skipping \"%.*s\", which is not "
                      "NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY].",
                      VIEW_PRINT(entry));
        } else if (status == STATUS_OK && !is_listed(request, topic.name)) {
            assert((size_t)request->topics_count < capacity);
            request->topics[request->topics_count++] = topic;
        }
    }
    return STATUS_OK;
}
