/* The actions of kafka-consumer-groups, and the parts that kafka-share-groups and
 * kafka-streams-groups share with it. An action returns the exit code. */
#ifndef OTTLA_CLI_TOOLS_CONSUMER_GROUPS_ACTIONS_H
#define OTTLA_CLI_TOOLS_CONSUMER_GROUPS_ACTIONS_H

#include "client/admin/group_offsets.h"
#include "client/admin/plans/plan_files.h"
#include "cli/command/command.h"

#define MISSING "-"
#define RESET "reset-offsets"

/* The values of --topic or --input-topic. */
struct reset_scope {
    struct strings topics;              /* named without partitions */
    struct topic_partitions partitions; /* named as topic:0,1 */
};

/* The options of --reset-offsets. */
struct reset {
    struct command *command;
    enum reset_kind kind;
    int64_t value;
    bool has_all_topics;
    struct reset_scope scope;
    struct plan file;
};

/* --describe, --reset-offsets and --delete-offsets for the selected groups, which are sorted. */
int consumer_groups_describe(struct command *command, struct strings groups);
int consumer_groups_reset(struct command *command, struct strings groups);
int consumer_groups_delete_offsets(struct command *command, struct strings groups);

/* Kafka's tool exits with 0 after an error from a broker, and scripts depend on that. This is 1
 * only if the client's last failure shows that the cluster could not be reached. */
int consumer_groups_exit_code(const struct command *command);

/* Prints the client's last failure as Kafka's tool does, and returns the exit code. */
int consumer_groups_fail(const struct command *command, bool with_exception);

/* Creates the client, with the limit of --timeout. Prints any error. */
MUST_USE bool groups_connect(struct command *command);

/* The values of --state or --type, of the choices "a,b". False after a usage error. */
MUST_USE bool groups_read_filter(struct command *command, const char *option, const char *choices,
                                 struct strings *filter);

/* Whether the filter is empty or has the word, in any case. */
bool groups_filter_admits(struct strings filter, const char *word);

/* The number, or MISSING. */
const char *groups_number_if(struct arena *arena, bool is_known, int64_t number);

/* "a:0,1;b:2", or MISSING. */
const char *groups_assignment_text(struct arena *arena, struct topic_partitions assignment);

/* These two read the options; the tool names its options for some and for all topics. They return
 * an error message, or null. */
MUST_USE const char *groups_parse_scope(const struct command *command, const char *topic_option,
                                        struct reset_scope *scope);
MUST_USE const char *groups_parse_reset(struct reset *reset, const char *topic_option,
                                        const char *all_option);

/* The partitions of the scope. A topic with an error is left out, and added to `failed`. */
MUST_USE bool groups_resolve_scope(struct command *command, const struct reset_scope *scope,
                                   struct topic_partitions *keys, struct partition_results *failed);

/* Whether the group may be reset. Prints the error if it may not. */
bool groups_is_inactive(const struct group_description *group);

/* Fills the empty plan of each group, which has these offsets, and warns of adjusted offsets. */
MUST_USE bool groups_plan_resets(const struct reset *reset, struct strings groups,
                                 const struct partition_offsets *committed,
                                 struct reset_plan *plans);

/* The committed offsets of each group. Null after a failure. */
struct partition_offsets *groups_read_offsets(struct command *command, struct strings groups);

/* Prints the plan of each group as a table, or with --export as CSV. */
void groups_print_plans(struct command *command, struct strings groups,
                        const struct reset_plan *plans, bool has_fixed_widths);

/* Deletes committed offsets and prints the results, behind the rows of topics that were not found.
 * False if the request failed as a whole. */
bool groups_delete_offsets(struct command *command, const char *group, struct topic_partitions keys,
                           struct partition_results rows);

#endif
