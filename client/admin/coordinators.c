/* Compares the leaders of an internal topic before and after a listing. */
#include "client/admin/coordinators.h"

#include <assert.h>

#include "client/admin/cluster.h"

enum { ATTEMPTS = 4 };

/* Null after a failure. */
static const struct topic_info *describe(struct client *client, struct arena *arena,
                                         const char *name)
{
    static const struct topic_info missing = {.error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION};
    struct topic_infos topics;
    if (!client_fetch_topics(client, &(struct strings){&name, 1}, arena, &topics)) {
        return NULL;
    }
    return topics.count == 1 ? topics.items : &missing;
}

static bool has_same_leaders(const struct topic_info *before, const struct topic_info *after,
                             struct node_infos asked)
{
    bool is_same = before->partitions.count == after->partitions.count;
    for (int32_t i = 0; i < before->partitions.count && is_same; i++) {
        int32_t leader = before->partitions.items[i].leader;
        is_same =
            leader == after->partitions.items[i].leader && client_find_node(asked, leader) != NULL;
    }
    return is_same;
}

/* For a topic that the list of all topics lacks. It is named only if a broker is fenced, because a
 * denial goes into the audit log. */
static bool check_hidden(struct client *client, struct arena *arena, const char *topic,
                         bool *is_complete)
{
    struct cluster_info cluster;
    *is_complete = true;
    if (!admin_describe_cluster(client, arena, true, &cluster)) {
        return client_failure(client).code == KAFKA_UNSUPPORTED_VERSION;
    }
    EACH(node, cluster.nodes) {
        *is_complete = *is_complete && !node->is_fenced;
    }
    if (*is_complete) {
        return true;
    }
    const struct topic_info *named = describe(client, arena, topic);
    *is_complete = named != NULL && named->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    return named != NULL;
}

bool admin_list_at_coordinators(struct client *client, struct arena *arena, const char *topic,
                                admin_lister *list, void *context, bool *is_complete)
{
    assert(list != NULL);
    struct topic_infos all;
    if (!client_fetch_topics(client, NULL, arena, &all)) {
        return false;
    }
    const struct topic_info *before = ARRAY_FIND(all, topic);
    struct retry retry = client_retry_start(client);
    for (int attempt = 1;; attempt++) {
        struct cluster_info cluster;
        if (!client_cluster(client, arena, &cluster) || !list(context, cluster.nodes)) {
            return false;
        }
        if (before == NULL) {
            return check_hidden(client, arena, topic, is_complete);
        }
        const struct topic_info *after = describe(client, arena, topic);
        if (after == NULL) {
            return false;
        }
        *is_complete = has_same_leaders(before, after, cluster.nodes);
        if (*is_complete || attempt == ATTEMPTS) {
            return true;
        }
        (void)client_check(client, KAFKA_COORDINATOR_NOT_AVAILABLE, VIEW_NULL);
        if (!client_backoff(client, &retry)) {
            return true;
        }
        before = after;
    }
}
