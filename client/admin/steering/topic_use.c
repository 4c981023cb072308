/* DescribeTopicUse, and the sum of the brokers' responses. */
#include "client/admin/steering/topic_use.h"

#include "base/min_max.h"
#include "client/admin/cluster.h"
#include "client/admin/extensions.h"
#include "io/clock.h"
#include "messages/steering.h"

static void add_hold(struct arena *arena, struct topic_use *use,
                     const struct describe_topic_use_response_hold *added)
{
    EACH(hold, use->holds) {
        if (view_equal(view_text(hold->group), added->group)) {
            hold->bytes = (int64_t)((uint64_t)hold->bytes + (uint64_t)added->held_bytes);
            return;
        }
    }
    *ARRAY_PUSH(arena, use->holds) =
        (struct group_hold){text_or_null(arena, added->group), added->held_bytes};
}

static void merge(struct arena *arena, struct topic_uses *uses,
                  const struct describe_topic_use_response *response)
{
    int32_t sorted = uses->count;
    EACH_FIELD(topic, response->topics) {
        const char *name = text_of(arena, topic->name);
        struct topic_use *use = array_find_name(uses->items, sorted, sizeof *use, name);
        if (use == NULL) {
            use = ARRAY_PUSH(arena, *uses);
            *use = (struct topic_use){name, 0, -1, -1, -1};
        }
        use->marks |= (topic->is_protected ? MARK_PROTECTED : 0U) |
                      (topic->is_read_only ? MARK_READ_ONLY : 0U) |
                      (topic->waits_for_groups ? MARK_WAITS : 0U) |
                      (topic->is_mirrored ? MARK_MIRRORED : 0U);
        use->written_ms = topic->written_ms > use->written_ms ? topic->written_ms : use->written_ms;
        use->read_ms = topic->read_ms > use->read_ms ? topic->read_ms : use->read_ms;
        int64_t kept_ms = max_i64(clock_wall_ms() - max_i64(topic->cut_ms, 0), 0);
        if (topic->cut_ms >= 0 && kept_ms < topic->retention_ms &&
            (use->kept_ms < 0 || kept_ms < use->kept_ms)) {
            use->kept_ms = kept_ms;
            use->retention_ms = topic->retention_ms;
        }
        EACH_FIELD(hold, topic->holds) {
            add_hold(arena, use, hold);
        }
    }
    ARRAY_SORT(*uses, array_compare_names);
}

struct topic_uses admin_topic_marks(struct client *client, struct arena *arena,
                                    struct strings names)
{
    const struct describe_topic_use_request request = {text_views(arena, names), names.count};
    struct describe_topic_use_response response;
    const struct call call = {TO_ANY, {API_DESCRIBE_TOPIC_USE, &request}, &response, arena};
    struct topic_uses uses = {
        .is_complete = client_call_once(client, &call, client_retry_start(client).deadline)};
    if (uses.is_complete) {
        merge(arena, &uses, &response);
    }
    return uses;
}

struct topic_uses admin_topic_uses(struct client *client, struct arena *arena,
                                   const struct strings *names)
{
    const struct describe_topic_use_request request = {
        names != NULL ? text_views(arena, *names) : NULL, names != NULL ? names->count : -1, true};
    uint64_t end = clock_monotonic_ms() + ADMIN_BROKERS_WAIT_MS;
    struct cluster_info cluster;
    struct topic_uses uses = {.is_complete = admin_describe_cluster(client, arena, true, &cluster)};
    if (!uses.is_complete) {
        return uses;
    }
    EACH(node, cluster.nodes) {
        struct describe_topic_use_response response;
        const struct call call = {
            TO_NODE(node->id), {API_DESCRIBE_TOPIC_USE, &request}, &response, arena};
        if (!node->is_fenced && admin_call_broker(client, &call, end)) {
            merge(arena, &uses, &response);
        } else {
            uses.is_complete = false;
        }
    }
    return uses;
}

json_t *topic_marks_json(const struct topic_use *use)
{
    static const char *const names[] = {"protected", "read_only", "waits_for_groups", "mirrored"};
    json_t *marks = json_array();
    for (unsigned bit = 0; bit < sizeof names / sizeof *names; bit++) {
        if (use->marks & (1U << bit)) {
            json_array_append_new(marks, json_string(names[bit]));
        }
    }
    return marks;
}

json_t *topic_holds_json(const struct topic_use *use)
{
    json_t *holds = json_array();
    EACH(hold, use->holds) {
        json_array_append_new(holds, json_pack("{soso}", "group", json_of_string(hold->group),
                                               "held_bytes", json_of_number(hold->bytes)));
    }
    return holds;
}
