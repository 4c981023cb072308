/* kafka-streams-groups --describe: the offsets, members, state and topology views. */
#include <assert.h>
#include <string.h>

#include "cli/command/columns.h"
#include "cli/tools/consumer_groups/typed.h"

#define NODE streams_group_describe_response_topology_description_node

enum { TOPOLOGY_ERROR = 2, TOPOLOGY_AVAILABLE = 3 };
enum { NODE_SOURCE = 1, NODE_SINK = 3 };

static bool print_offsets(struct command *command, const struct group_description *group,
                          struct partition_lags lags)
{
    assert(group->members.count > 0);
    struct arena *arena = command->arena;
    if (!client_check_failure(command->client, lags.failure)) {
        return false;
    }
    bool is_verbose = options_has(command->options, "verbose");
    struct column columns[] = {
        {"GROUP", 15, true},
        {"TOPIC", 15, true},
        {"PARTITION", 10},
        {is_verbose ? "CURRENT-OFFSET" : NULL, 15},
        {is_verbose ? "LEADER-EPOCH" : NULL, 15},
        {is_verbose ? "LOG-END-OFFSET" : NULL, 15},
        {"OFFSET-LAG", is_verbose ? 15 : 0},
    };
    struct columns table = COLUMNS_OF(arena, columns);
    EACH(lag, lags) {
        int64_t from = lag->committed < 0 ? lag->log_start : lag->committed;
        bool has_lag = from >= 0 && lag->log_end >= 0;
        if (lag->member != NULL) {
            COLUMNS_ADD(&table, group->id, lag->key.topic, text_number(arena, lag->key.partition),
                        groups_number_if(arena, lag->committed >= 0, lag->committed),
                        groups_number_if(arena, lag->leader_epoch >= 0, lag->leader_epoch),
                        groups_number_if(arena, lag->log_end >= 0, lag->log_end),
                        groups_number_if(arena, has_lag, has_lag ? lag->log_end - from : 0));
        }
    }
    columns_print(&table);
    return true;
}

/* "ACTIVE: 0:[0,1]; 1:[2]; " */
static const char *tasks_text(struct arena *arena, const char *prefix, const char *role,
                              struct streams_group_describe_response_task_ids *tasks, int32_t count)
{
    struct strings parts = {0};
    EACH_OF(task, tasks, count) {
        strings_add(arena, &parts,
                    text_format(arena, "%s:[%s]; ", text_of(arena, task->subtopology_id),
                                ints_join(arena, INTS_OF(task->partitions), ",")));
    }
    return count > 0 ? text_format(arena, "%s%s: %s", prefix, role, strings_join(arena, parts, ""))
                     : "";
}

static const char *assignment_text(struct arena *arena, const char *prefix,
                                   const struct streams_group_describe_response_assignment *of)
{
    return text_format(
        arena, "%s%s%s",
        tasks_text(arena, prefix, "ACTIVE", of->active_tasks, of->active_tasks_count),
        tasks_text(arena, prefix, "STANDBY", of->standby_tasks, of->standby_tasks_count),
        tasks_text(arena, prefix, "WARMUP", of->warmup_tasks, of->warmup_tasks_count));
}

static void print_members(struct command *command, const struct streams_description *streams)
{
    struct arena *arena = command->arena;
    const struct streams_group_describe_response_described_group *group = streams->response;
    bool is_verbose = options_has(command->options, "verbose");
    assert(group->members_count > 0);
    /* Kafka's table has no separator behind TOPOLOGY-EPOCH, so that column is one narrower. */
    struct column columns[] = {
        {"GROUP", 15, true},
        {is_verbose ? "TARGET-ASSIGNMENT-EPOCH" : NULL, 25},
        {is_verbose ? "TOPOLOGY-EPOCH" : NULL, 14},
        {"MEMBER", 15, true},
        {is_verbose ? "MEMBER-PROTOCOL" : NULL, 15},
        {is_verbose ? "MEMBER-EPOCH" : NULL, 15},
        {"PROCESS", 15, true},
        {"CLIENT-ID", 15, true},
        {"ASSIGNMENTS"},
    };
    struct columns table = COLUMNS_OF(arena, columns);
    EACH_FIELD(member, group->members) {
        COLUMNS_ADD(&table, streams->group.id, text_number(arena, group->assignment_epoch),
                    group->topology != NULL ? text_number(arena, group->topology->epoch) : MISSING,
                    text_of(arena, member->member_id), member->is_classic ? "classic" : "streams",
                    text_number(arena, member->member_epoch), text_of(arena, member->process_id),
                    text_of(arena, member->client_id),
                    text_format(arena, "%s%s", assignment_text(arena, "", &member->assignment),
                                is_verbose
                                    ? assignment_text(arena, "TARGET-", &member->target_assignment)
                                    : ""));
    }
    columns_print(&table);
}

static void print_state(struct command *command, const struct group_description *group)
{
    struct arena *arena = command->arena;
    bool is_verbose = options_has(command->options, "verbose");
    struct column columns[] = {
        {"GROUP", 15, true},
        {"COORDINATOR (ID)", 25, true},
        {"ASSIGNOR", 15, true},
        {"STATE", 25},
        {is_verbose ? "GROUP-EPOCH" : NULL, 15},
        {is_verbose ? "TARGET-ASSIGNMENT-EPOCH" : NULL, 25},
        {"#MEMBERS"},
    };
    struct columns table = COLUMNS_OF(arena, columns);
    typed_add_state(arena, &table, group, " ");
    if (strcmp(group->state, "Dead") == 0) {
        printf("\nError: Streams group '%s' does not exist.\n", group->id);
    } else if (strcmp(group->state, "Empty") == 0) {
        printf("\nError: Streams group '%s' has no active members.\n", group->id);
    }
    columns_print(&table);
}

static const char *sorted_names(struct arena *arena, struct strings names, const char *if_empty)
{
    strings_sort_unique(&names);
    return names.count > 0 ? strings_join(arena, names, ", ") : if_empty;
}

static const char *sorted_views(struct arena *arena, const struct view *views, int32_t count,
                                const char *if_empty)
{
    struct strings names = {0};
    for (int32_t i = 0; i < count; i++) {
        strings_add(arena, &names, text_of(arena, views[i]));
    }
    return sorted_names(arena, names, if_empty);
}

/* The nodes of one subtopology, in the layout of Kafka Streams' Topology.describe(). */
static void print_nodes(struct arena *arena, struct NODE *nodes, int32_t count)
{
    EACH_OF(node, nodes, count) {
        const char *name = text_of(arena, node->name);
        struct strings predecessors = {0};
        EACH_OF(other, nodes, count) {
            EACH_FIELD(successor, other->successors) {
                if (view_equal(*successor, node->name)) {
                    strings_add(arena, &predecessors, text_of(arena, other->name));
                }
            }
        }
        if (node->node_type == NODE_SOURCE) {
            printf("    Source: %s (topics: [%s])\n", name,
                   sorted_views(arena, node->source_topics, node->source_topics_count, ""));
        } else if (node->node_type == NODE_SINK) {
            printf("    Sink: %s (topic: %s)\n", name,
                   node->sink_topic.data != NULL ? text_of(arena, node->sink_topic) : "null");
        } else {
            printf("    Processor: %s (stores: [%s])\n", name,
                   sorted_views(arena, node->stores, node->stores_count, ""));
        }
        if (node->node_type != NODE_SINK) {
            printf("      --> %s\n",
                   sorted_views(arena, node->successors, node->successors_count, "none"));
        }
        if (node->node_type != NODE_SOURCE) {
            printf("      <-- %s\n", sorted_names(arena, predecessors, "none"));
        }
    }
    putchar('\n');
}

/* False if the broker has no description. */
static bool print_topology(struct arena *arena, const struct streams_description *streams)
{
    const struct streams_group_describe_response_topology_description *description =
        streams->response->topology_description;
    int8_t status = streams->response->topology_description_status;
    if (status == TOPOLOGY_ERROR) {
        printf("\nError: The broker failed to fetch the topology description for streams group "
               "'%s'. See the broker logs for details.\n",
               streams->group.id);
        return false;
    }
    if (status != TOPOLOGY_AVAILABLE || description == NULL) {
        printf("\nError: No topology description is stored for streams group '%s'.\n",
               streams->group.id);
        return false;
    }
    puts("Topologies:");
    int32_t number = 0;
    EACH_FIELD(subtopology, description->subtopologies) {
        printf("   Sub-topology: %s\n", text_of(arena, subtopology->subtopology_id));
        print_nodes(arena, subtopology->nodes, subtopology->nodes_count);
        number++;
    }
    EACH_FIELD(store, description->global_stores) {
        printf("   Sub-topology: %d for global store (will not generate tasks)\n", number++);
        print_nodes(arena, (struct NODE[]){store->source, store->processor}, 2);
    }
    putchar('\n');
    return true;
}

bool streams_groups_print_views(struct command *command, struct strings groups, int *code)
{
    assert(options_has(command->options, "describe"));
    bool shows_topology = options_has(command->options, "topology");
    const struct streams_description *all =
        admin_describe_streams_groups(command->client, command->arena, groups, shows_topology);
    struct {
        struct group_description *items;
        int32_t count;
    } active = {0};
    EACH_OF(streams, all,
            options_has(command->options, "topology|state|members") ? 0 : groups.count) {
        if (streams->group.members.count > 0) {
            *ARRAY_PUSH(command->arena, active) = streams->group;
        }
    }
    const struct partition_lags *next =
        admin_group_lags(command->client, command->arena, active.items, active.count, true);
    EACH_OF(streams, all, groups.count) {
        if (!client_check_failure(command->client, streams->group.failure)) {
            return false;
        }
        if (shows_topology) {
            *code = print_topology(command->arena, streams) ? *code : 1;
        } else if (options_has(command->options, "state")) {
            print_state(command, &streams->group);
        } else if (streams->group.members.count == 0) {
            command_error("Streams group '%s' has no active members.", streams->group.id);
        } else if (options_has(command->options, "members")) {
            print_members(command, streams);
        } else if (!print_offsets(command, &streams->group, *next++)) {
            return false;
        }
    }
    return true;
}
