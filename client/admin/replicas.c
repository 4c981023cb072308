/* Reassignment and election requests to the controller. */
#include "client/admin/replicas.h"

#include <assert.h>

#include "messages/alter_partition_reassignments.h"
#include "messages/elect_leaders.h"
#include "messages/list_partition_reassignments.h"

bool admin_list_reassignments(struct client *client, struct arena *arena,
                              struct reassignments *reassignments)
{
    const struct list_partition_reassignments_request request = {
        client_settings(client)->request_timeout_ms, NULL, -1};
    struct list_partition_reassignments_response response;
    *reassignments = (struct reassignments){0};
    if (!client_request(client, TO_CONTROLLER, API_LIST_PARTITION_REASSIGNMENTS, &request, arena,
                        &response) ||
        !client_check(client, response.error_code, response.error_message)) {
        return false;
    }
    EACH_FIELD(topic, response.topics) {
        const char *name = text_of(arena, topic->name);
        EACH_FIELD(partition, topic->partitions) {
            *ARRAY_PUSH(arena, *reassignments) = (struct reassignment){
                {name, partition->partition_index},
                INTS_OF(partition->replicas),
                INTS_OF(partition->adding_replicas),
                INTS_OF(partition->removing_replicas),
            };
        }
    }
    ARRAY_SORT(*reassignments, admin_compare_partitions);
    return true;
}

bool admin_alter_reassignments(struct client *client, struct arena *arena,
                               struct reassignments targets, bool allows_replication_factor_change,
                               struct partition_results *failed)
{
    struct alter_partition_reassignments_request request = {
        client_settings(client)->request_timeout_ms, allows_replication_factor_change};
    struct alter_partition_reassignments_response response;
    EACH(target, targets) {
        assert(target == targets.items || admin_compare_partitions(target - 1, target) <= 0);
        if (target != targets.items && admin_compare_partitions(target - 1, target) == 0) {
            return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                               "Partition %s is given twice.",
                               admin_partition_name(arena, target->key));
        }
        struct alter_partition_reassignments_request_reassignable_topic *topic =
            REQUEST_TOPIC(arena, request.topics, name, target->key.topic);
        *ADMIN_PUSH(arena, topic->partitions) =
            (struct alter_partition_reassignments_request_reassignable_partition){
                target->key.partition, target->replicas.items,
                target->replicas.count > 0 ? target->replicas.count : -1};
    }
    if (!client_request(client, TO_CONTROLLER, API_ALTER_PARTITION_REASSIGNMENTS, &request, arena,
                        &response) ||
        !client_check(client, response.error_code, response.error_message)) {
        return false;
    }
    *failed = (struct partition_results){0};
    EACH_FIELD(topic, response.responses) {
        EACH_FIELD(result, topic->partitions) {
            if (result->error_code != KAFKA_NONE) {
                admin_add_result(arena, failed, topic->name, result->partition_index,
                                 result->error_code, result->error_message);
            }
        }
    }
    ARRAY_SORT(*failed, admin_compare_partitions);
    return true;
}

bool admin_elect_leaders(struct client *client, struct arena *arena, bool is_unclean,
                         const struct topic_partitions *partitions,
                         struct partition_results *results)
{
    assert(partitions == NULL || partitions->count >= 0);
    struct elect_leaders_request request = {is_unclean ? 1 : 0, NULL, partitions != NULL ? 0 : -1,
                                            client_settings(client)->request_timeout_ms};
    struct elect_leaders_response response;
    for (int32_t i = 0; partitions != NULL && i < partitions->count; i++) {
        struct elect_leaders_request_topic_partitions *entry =
            REQUEST_TOPIC(arena, request.topic_partitions, topic, partitions->items[i].topic);
        *ADMIN_PUSH(arena, entry->partitions) = partitions->items[i].partition;
    }
    if (!client_request(client, TO_CONTROLLER, API_ELECT_LEADERS, &request, arena, &response) ||
        !client_check(client, response.error_code, VIEW_NULL)) {
        return false;
    }
    *results = (struct partition_results){0};
    EACH_FIELD(topic, response.replica_election_results) {
        EACH_FIELD(result, topic->partition_result) {
            admin_add_result(arena, results, topic->topic, result->partition_id, result->error_code,
                             result->error_message);
        }
    }
    ARRAY_SORT(*results, admin_compare_partitions);
    return true;
}
