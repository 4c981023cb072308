/* kafka-get-offsets. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "client/admin/offsets.h"
#include "client/admin/topics.h"
#include "cli/command/command.h"
#include "cli/tools/tools.h"
#include "client/util/pattern.h"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_COMMAND_CONFIG,
    {"topic", "regex", "The topics; all by default."},
    {"partitions", "0,1,...", "The partitions; all by default."},
    {"topic-partitions", "a:1,b:0-3,c,d:5-,:-2",
     "Topic patterns, each with a partition or a range whose end is exclusive."},
    {"time", "time",
     "A timestamp in ms, or: -1 or latest (the default), -2 or earliest, -3 or max-timestamp, -4 "
     "or earliest-local, -5 or latest-tiered, -6 or earliest-pending-upload."},
    {"exclude-internal-topics", NULL, "Leave out internal topics."},
    {"offsets", "count", "", OPTION_HIDDEN},
    {"max-wait-ms", "ms", "", OPTION_HIDDEN},
    {0},
};

/* The partitions [first, end) of the topics that match. */
struct rule {
    const char *filter;
    int64_t first;
    int64_t end;
};

struct rules {
    struct rule *items;
    int32_t count;
};

static bool parse_time(const char *text, int64_t *timestamp)
{
    static const char *const names[] = {"latest",        "earliest",
                                        "max-timestamp", "earliest-local",
                                        "latest-tiered", "earliest-pending-upload"};
    *timestamp = ADMIN_LATEST;
    for (size_t i = 0; text != NULL && i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(text, names[i]) == 0) {
            *timestamp = ADMIN_LATEST - (int64_t)i;
            return true;
        }
    }
    return text == NULL || text_to_int64(text, INT64_MIN, INT64_MAX, timestamp);
}

static bool parse_bound(const char *text, int64_t *bound)
{
    return text[0] == '\0' || text_to_int64(text, 0, INT32_MAX, bound);
}

static bool parse_rule(struct arena *arena, const char *text, struct rule *rule)
{
    const char *range;
    const char *first;
    const char *end;
    *rule = (struct rule){text, 0, INT32_MAX};
    if (!text_cut(arena, text, ':', &rule->filter, &range)) {
        range = "";
    }
    rule->filter = rule->filter[0] != '\0' ? rule->filter : ".*";
    if (text_cut(arena, range, '-', &first, &end)) {
        return parse_bound(first, &rule->first) && parse_bound(end, &rule->end);
    }
    bool is_valid = parse_bound(range, &rule->first);
    rule->end = range[0] != '\0' && is_valid ? rule->first + 1 : rule->end;
    return is_valid;
}

/* Returns an error message, or null. */
static const char *parse_rules(const struct command *command, struct rules *rules)
{
    assert(rules->count == 0);
    struct arena *arena = command->arena;
    const char *patterns = options_value(command->options, "topic-partitions");
    const char *topic = options_value(command->options, "topic");
    const char *list = options_value(command->options, "partitions");
    if (patterns != NULL) {
        struct strings parts = text_split(arena, patterns[0] != '\0' ? patterns : ":", ',');
        EACH(part, parts) {
            if (!parse_rule(arena, *part, ARRAY_PUSH(arena, *rules))) {
                return text_format(arena, "Invalid rule specification: %s", *part);
            }
        }
        return topic == NULL && list == NULL
                   ? NULL
                   : "--topic-partitions cannot be used with --topic or --partitions";
    }
    struct ints indexes;
    if (!text_to_ints(arena, list != NULL ? list : "", ',', &indexes)) {
        return text_format(arena,
                           "--partitions expects a comma separated list of numeric "
                           "partition ids, but received: %s",
                           list);
    }
    topic = topic != NULL ? topic : ".*";
    EACH(index, indexes) {
        *ARRAY_PUSH(arena, *rules) = (struct rule){topic, *index, (int64_t)*index + 1};
    }
    if (indexes.count == 0) {
        *ARRAY_PUSH(arena, *rules) = (struct rule){topic, 0, INT32_MAX};
    }
    return NULL;
}

static const char *select_partitions(const struct command *command, struct rules rules,
                                     struct topic_infos topics, struct topic_partitions *keys)
{
    assert(keys->count == 0);
    struct arena *arena = command->arena;
    struct strings names = {0};
    EACH(topic, topics) {
        if (!topic->is_internal || !options_has(command->options, "exclude-internal-topics")) {
            strings_add(arena, &names, topic->name);
        }
    }
    EACH(rule, rules) {
        struct strings matches;
        const char *error = pattern_select_java(arena, pattern_of_topic_filter(arena, rule->filter),
                                                PATTERN_TOOL_STEPS, names, &matches);
        if (error != NULL) {
            return error;
        }
        EACH(name, matches) {
            const struct topic_info *topic = ARRAY_FIND(topics, *name);
            assert(topic != NULL);
            EACH(partition, topic->partitions) {
                if (partition->index >= rule->first && partition->index < rule->end) {
                    *ARRAY_PUSH(arena, *keys) = (struct topic_partition){*name, partition->index};
                }
            }
        }
    }
    admin_sort_unique(keys);
    return keys->count > 0 ? NULL
                           : "Could not match any topic-partitions with the specified filters";
}

/* Kafka orders the lines by "topic-partition" as text: 10 comes before 2. */
static void print_offsets(struct arena *arena, struct partition_offsets offsets)
{
    struct {
        struct {
            const char *name;
            const struct partition_offset *row;
        } *items;
        int32_t count;
    } lines = {0};
    EACH(row, offsets) {
        const char *name = admin_partition_name(arena, row->key);
        if (row->failure.code != KAFKA_NONE) {
            command_error("Skip getting offsets for topic-partition %s due to error: %s", name,
                          failure_text(arena, row->failure));
        } else if (row->offset != -1) {
            ARRAY_PUSH(arena, lines)->name = name;
            lines.items[lines.count - 1].row = row;
        }
    }
    ARRAY_SORT(lines, array_compare_names);
    EACH(line, lines) {
        printf("%s:%d:%" PRId64 "\n", line->row->key.topic, line->row->key.partition,
               line->row->offset);
    }
}

static int run(struct command *command)
{
    const char *time_text = options_value(command->options, "time");
    struct rules rules = {0};
    int64_t timestamp;
    const char *error = parse_rules(command, &rules);
    if (!parse_time(time_text, &timestamp)) {
        return command_usage_error(command,
                                   "Error occurred: Malformed time argument %s. Please "
                                   "use a timestamp in milliseconds, latest or earliest.",
                                   time_text);
    }
    if (error != NULL) {
        return command_error("Error occurred: %s", error);
    }
    if (options_has(command->options, "offsets|max-wait-ms")) {
        command_error("WARN --offsets and --max-wait-ms are obsolete and ignored.");
    }
    if (!command_load_config(command) || !command_start_client(command, "GetOffsetShell")) {
        return 1;
    }
    struct topic_infos topics;
    struct topic_partitions keys = {0};
    struct partition_offsets offsets;
    if (!client_fetch_topics(command->client, NULL, command->arena, &topics)) {
        return command_client_error(command);
    }
    error = select_partitions(command, rules, topics, &keys);
    if (error != NULL) {
        return command_error("Error occurred: %s", error);
    }
    if (!admin_list_offsets(command->client, command->arena, keys, timestamp, &offsets)) {
        return command_client_error(command);
    }
    assert(offsets.count == keys.count);
    print_offsets(command->arena, offsets);
    return 0;
}

int kafka_get_offsets_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-get-offsets", "Prints topic:partition:offset for partitions.", specs, run};
    return command_main(&spec, count, words);
}
