/* A mirror's status as JSON, for `ottla mirror` and the HTTP API. */
#include <assert.h>

#include "client/admin/mirrors/mirrors.h"

static int64_t add_lag(int64_t sum, int64_t lag)
{
    assert(sum >= -1 && lag >= -1);
    return sum < 0 || lag < 0 ? -1 : lag > INT64_MAX - sum ? INT64_MAX : sum + lag;
}

static int64_t partition_lag(const struct mirror_partition_status *partition)
{
    return !partition->is_source_silent && partition->end_offset >= 0 &&
                   partition->source_end_offset >= partition->end_offset
               ? partition->source_end_offset - partition->end_offset
               : -1;
}

static int64_t topic_lag(const struct mirror_topic_status *topic)
{
    int64_t lag = topic->definition->stop_reason.data != NULL ? -1 : 0;
    EACH_OF(partition, topic->partitions, topic->definition->partition_count) {
        lag = add_lag(lag, partition_lag(partition));
    }
    return lag;
}

int64_t mirror_lag(const struct mirror_status *mirror)
{
    int64_t lag = mirror->topics.count > 0 && mirror_is_copying(mirror->definition->state) ? 0 : -1;
    EACH(topic, mirror->topics) {
        lag = topic->definition->stop_reason.data == NULL ? add_lag(lag, topic_lag(topic)) : lag;
    }
    return lag;
}

json_t *mirror_summary_json(const struct mirror_status *mirror)
{
    assert(mirror->definition != NULL);
    return json_pack("{sosssosisosi}", "name", json_of_string(mirror->name), "state",
                     mirror_state_name(mirror->definition->state), "source",
                     json_of_text(mirror->definition->source), "topic_count", mirror->topics.count,
                     "lag", json_of_number(mirror_lag(mirror)), "problem_count",
                     mirror->problems.count);
}

static json_t *partitions_json(const struct mirror_status *mirror)
{
    json_t *rows = json_array();
    EACH(topic, mirror->topics) {
        EACH_OF(partition, topic->partitions, topic->definition->partition_count) {
            json_array_append_new(
                rows, json_pack("{sosisososo}", "topic", json_of_string(topic->name), "partition",
                                (int)(partition - topic->partitions), "end_offset",
                                json_of_number(partition->end_offset), "source_end_offset",
                                json_of_number(partition->source_end_offset), "lag",
                                json_of_number(partition_lag(partition))));
        }
    }
    return rows;
}

/* An empty list is left out. */
static void add_list(json_t *status, const char *key, const char *column, const struct view *items,
                     int32_t count)
{
    if (count > 0) {
        json_t *rows = json_array();
        EACH_OF(item, items, count) {
            json_array_append_new(rows, json_pack("{so}", column, json_of_text(*item)));
        }
        json_object_set_new(status, key, rows);
    }
}

json_t *mirror_status_json(const struct mirror_status *mirror, bool has_partitions)
{
    const struct describe_mirrors_response_mirror *definition = mirror->definition;
    const char *state = mirror_state_name(definition->state);
    json_t *topics = json_array();
    json_t *problems = json_array();
    EACH(topic, mirror->topics) {
        json_array_append_new(
            topics,
            json_pack("{sosssiso}", "topic", json_of_string(topic->name), "state",
                      topic->definition->stop_reason.data != NULL ? "stopped" : state, "partitions",
                      topic->definition->partition_count, "lag", json_of_number(topic_lag(topic))));
    }
    EACH(problem, mirror->problems) {
        json_array_append_new(problems, json_pack("{soso}", "topic", json_of_text(problem->topic),
                                                  "problem", json_of_text(problem->message)));
    }
    json_t *status = json_pack(
        "{sosssososbsosisososo}", "name", json_of_string(mirror->name), "state", state, "source",
        json_of_text(definition->source), "pattern", json_of_text(definition->pattern), "acls",
        definition->copies_acls, "throttle_bytes",
        json_of_number(definition->throttle > 0 ? definition->throttle : -1), "sync_interval_ms",
        definition->sync_interval_ms, "lag", json_of_number(mirror_lag(mirror)), "topics", topics,
        "problems", problems);
    assert(status != NULL);
    const struct describe_mirrors_response_mirror *found = mirror->findings;
    json_object_set_new(status, "source_id", json_of_text(definition->source_id));
    json_object_set_new(status, "keep_identity", json_boolean(definition->keeps_identity));
    add_list(status, "restarts", "restart", found->restarts, found->restarts_count);
    add_list(status, "losses", "loss", found->losses, found->losses_count);
    add_list(status, "warnings", "warning", found->warnings, found->warnings_count);
    if (found->check_id != 0 || definition->state == MIRROR_DRAINING) {
        add_list(status, "pending", "pending", found->pending, found->pending_count);
    }
    if (has_partitions) {
        json_object_set_new(status, "partitions", partitions_json(mirror));
    }
    return status;
}
