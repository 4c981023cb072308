/* The definitions come from the bootstrap broker; every broker adds its progress and problems. */
#include "client/admin/mirrors/mirrors.h"

#include <assert.h>
#include <string.h>

#include "client/admin/extensions.h"
#include "client/util/pattern.h"
#include "io/clock.h"

enum { MAX_SETTINGS = 1000, MAX_PARTITIONS = 1 << 24 };

struct view mirror_settings_encode(struct arena *arena, struct props props)
{
    struct buffer bytes = {0};
    EACH(prop, props) {
        assert(prop->value != NULL);
        buffer_append(&bytes, prop->key, strlen(prop->key) + 1);
        buffer_append(&bytes, prop->value, strlen(prop->value) + 1);
    }
    struct view settings = arena_copy(arena, buffer_view(&bytes));
    buffer_free(&bytes);
    return settings;
}

struct props mirror_settings_decode(struct arena *arena, struct view settings)
{
    struct props props = {0};
    const char *text = text_of(arena, settings);
    for (size_t at = 0; at < settings.length && props.count <= MAX_SETTINGS;) {
        const char *key = text + at;
        at += strlen(key) + 1;
        const char *value = at < settings.length ? text + at : "";
        at += strlen(value) + 1;
        props_set(arena, &props, key, value);
    }
    return props;
}

static const char *check_syntax(struct arena *arena, const struct alter_mirror_request *request)
{
    struct strings addresses = text_split(arena, text_of(arena, request->source), ',');
    EACH(text, addresses) {
        struct address address;
        if (!client_parse_address(arena, *text, &address)) {
            return text_format(arena, "The source '%s' is not of the form host:port.", *text);
        }
    }
    if (mirror_settings_decode(arena, request->settings).count > MAX_SETTINGS) {
        return "A mirror takes at most 1000 client settings.";
    }
    struct strings none = {0};
    return pattern_select(arena, text_of(arena, request->pattern), none, &none);
}

bool admin_alter_mirror(struct client *client, struct arena *arena,
                        const struct alter_mirror_request *request)
{
    assert(request->operation.length > 0);
    struct alter_mirror_response response;
    const char *error = check_syntax(arena, request);
    if (error != NULL) {
        return client_check(client, FAILURE_ARGUMENT, view_text(error));
    }
    return client_request(client, TO_CONTROLLER, API_ALTER_MIRROR, request, arena, &response) &&
           client_check(client, response.error_code, response.error_message);
}

static struct mirror_status status_of(struct arena *arena,
                                      const struct describe_mirrors_response_mirror *mirror)
{
    struct mirror_status status = {text_of(arena, mirror->name), mirror};
    EACH_FIELD(topic, mirror->topics) {
        if (topic->partition_count < 0 || topic->partition_count > MAX_PARTITIONS) {
            continue;
        }
        struct mirror_partition_status *partitions =
            ARRAY_NEW(arena, topic->partition_count, struct mirror_partition_status);
        EACH_OF(partition, partitions, topic->partition_count) {
            *partition = (struct mirror_partition_status){-1, -1};
        }
        *ARRAY_PUSH(arena, status.topics) =
            (struct mirror_topic_status){text_of(arena, topic->name), topic, partitions};
        if (topic->stop_reason.data != NULL) {
            *ARRAY_PUSH(arena, status.problems) =
                (struct describe_mirrors_response_problem){topic->name, topic->stop_reason};
        }
    }
    ARRAY_SORT(status.topics, array_compare_names);
    return status;
}

/* Two brokers report a partition while its leader changes; the later position counts. */
static void add_report(struct arena *arena, struct mirror_status *status,
                       const struct describe_mirrors_response_mirror *report)
{
    assert(uuid_equal(report->revision, status->definition->revision));
    status->synced_ms =
        report->synced_ms > status->synced_ms ? report->synced_ms : status->synced_ms;
    EACH_FIELD(progress, report->progress) {
        const struct mirror_topic_status *topic =
            ARRAY_FIND(status->topics, text_of(arena, progress->topic));
        if (topic != NULL && uuid_equal(topic->definition->topic_id, progress->topic_id) &&
            progress->partition >= 0 && progress->partition < topic->definition->partition_count &&
            progress->end_offset > topic->partitions[progress->partition].end_offset) {
            topic->partitions[progress->partition] = (struct mirror_partition_status){
                progress->end_offset, progress->source_end_offset, progress->is_sealed};
        }
    }
    EACH_FIELD(problem, report->problems) {
        bool is_known = false;
        EACH(known, status->problems) {
            is_known |= view_equal(known->topic, problem->topic) &&
                        view_equal(known->message, problem->message);
        }
        if (!is_known) {
            *ARRAY_PUSH(arena, status->problems) = *problem;
        }
    }
}

static void add_broker(struct arena *arena, const struct describe_mirrors_response *response,
                       struct mirror_statuses *mirrors)
{
    mirrors->is_settled &= response->mirrors_count == mirrors->count;
    EACH_FIELD(report, response->mirrors) {
        struct mirror_status *status = ARRAY_FIND(*mirrors, text_of(arena, report->name));
        if (status != NULL && uuid_equal(status->definition->revision, report->revision)) {
            add_report(arena, status, report);
        } else {
            mirrors->is_settled = false;
        }
    }
}

bool admin_list_mirrors(struct client *client, struct arena *arena, const char *name,
                        struct mirror_statuses *mirrors)
{
    const struct describe_mirrors_request request = {view_text(name)};
    struct describe_mirrors_response response;
    struct cluster_info cluster;
    *mirrors = (struct mirror_statuses){.is_settled = true};
    client_forget(client, TO_CONTROLLER); /* and with it the cached brokers */
    if (!client_request(client, TO_ANY, API_DESCRIBE_MIRRORS, &request, arena, &response) ||
        !client_check(client, response.error_code, VIEW_NULL) ||
        !client_cluster(client, arena, &cluster)) {
        return false;
    }
    EACH_FIELD(mirror, response.mirrors) {
        *ARRAY_PUSH(arena, *mirrors) = status_of(arena, mirror);
    }
    ARRAY_SORT(*mirrors, array_compare_names);
    uint64_t end_ms = clock_monotonic_ms() + ADMIN_BROKERS_WAIT_MS;
    EACH(node, cluster.nodes) {
        const struct call call = {
            TO_NODE(node->id), {API_DESCRIBE_MIRRORS, &request}, &response, arena};
        uint64_t now_ms = clock_monotonic_ms();
        if (now_ms < end_ms && client_call_once(client, &call, now_ms + ADMIN_BROKER_WAIT_MS)) {
            add_broker(arena, &response, mirrors);
        }
    }
    return true;
}

const struct mirror_status *admin_describe_mirror(struct client *client, struct arena *arena,
                                                  const char *name)
{
    assert(name != NULL);
    struct mirror_statuses mirrors;
    if (admin_list_mirrors(client, arena, name, &mirrors) && mirrors.count == 0) {
        client_check(client, KAFKA_RESOURCE_NOT_FOUND, VIEW_LITERAL("The mirror does not exist."));
    }
    return mirrors.items;
}
