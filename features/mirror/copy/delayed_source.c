/* Reads a source's waiting delayed records. A topic key shows whether it can have any. */
#include "features/mirror/copy/delayed_source.h"

#include "client/admin/configs.h"
#include "messages/extensions.h"
#include "features/mirror/copy/batches.h"

static bool find_kind(struct mirror_session *session, struct arena *arena, const char *topic)
{
    struct resource_configs configs;
    if (!admin_describe_configs(session->source, arena, ADMIN_TOPIC, (struct strings){&topic, 1},
                                false, &configs) ||
        !client_check(session->source, configs.items->failure.code, VIEW_NULL)) {
        return false;
    }
    session->source_kind =
        admin_config_value(configs.items, "ottla.delayed.delivery.enable") != NULL
            ? SOURCE_WITH_DELAYS
            : SOURCE_WITHOUT_DELAYS;
    return true;
}

bool delayed_source_list(struct mirror_session *session, struct arena *arena, const char *topic,
                         struct partition_offsets *waiting)
{
    struct client *source = session->source;
    struct cluster_info cluster;
    *waiting = (struct partition_offsets){0};
    if (session->source_kind == SOURCE_UNKNOWN && !find_kind(session, arena, topic)) {
        return false;
    }
    if (session->source_kind == SOURCE_WITHOUT_DELAYS) {
        return true;
    }
    client_forget(source, TO_CONTROLLER); /* and with it the cached brokers */
    if (!client_cluster(source, arena, &cluster)) {
        return false;
    }
    EACH(node, cluster.nodes) {
        struct list_delayed_response response;
        const struct call call = {
            TO_NODE(node->id), {API_LIST_DELAYED, &list_delayed_request_default}, &response, arena};
        if (!client_call_once(source, &call, client_retry_start(source).deadline)) {
            return false;
        }
        if (response.is_loading) {
            return failure_set(client_last_failure(source), KAFKA_LEADER_NOT_AVAILABLE,
                               "Broker %d has not loaded all of them.", node->id);
        }
        EACH_FIELD(found, response.topics) {
            *ARRAY_PUSH(arena, *waiting) = (struct partition_offset){
                {text_of(arena, found->name), found->partition}, found->waiting};
        }
    }
    ARRAY_SORT(*waiting, admin_compare_partitions);
    return true;
}

bool delayed_source_read(struct mirror_session *session, struct arena *arena, const char *topic,
                         struct read_delayed_request request,
                         struct read_delayed_response *response)
{
    struct client *source = session->source;
    const struct call call = {
        TO_LEADER(topic, request.partition), {API_READ_DELAYED, &request}, response, arena};
    if (!client_call_once(source, &call, client_retry_start(source).deadline) ||
        !client_check(source, response->error_code, VIEW_NULL)) {
        return false;
    }
    return (response->end_offset >= 0 && response->end_offset <= response->final_offset &&
            response->final_offset <= MIRROR_MAX_OFFSET) ||
           client_check(source, KAFKA_CORRUPT_MESSAGE, VIEW_NULL);
}
