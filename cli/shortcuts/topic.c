/* `ottla topic`. */
#include "cli/shortcuts/loss_report.h"
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <inttypes.h>

#include "cli/shortcuts/settings.h"
#include "client/admin/configs.h"
#include "client/admin/guards.h"
#include "client/admin/offsets.h"
#include "client/admin/steering/clients.h"
#include "client/admin/steering/topic_use.h"
#include "client/admin/topics.h"
#include "client/admin/health.h"
#include "cli/shortcuts/balance.h"
#include "base/min_max.h"
#include "cli/shortcuts/position_offsets.h"
#include "cli/shortcuts/report.h"
#include "client/admin/usage/topic_usage.h"
#include "io/clock.h"

static const struct option_spec options[] = {
    {"partitions|p", "count", "The number of partitions.", OPTION_INT32, "create|alter"},
    {"replication-factor|r", "count", "The number of replicas.", OPTION_INT32, "create|alter"},
    {"no-wait", NULL, "Do not wait for the new replication factor.", 0, "alter"},
    {"config|c", "key=value", "A topic setting, such as retention.ms=3d.", OPTION_REPEATS,
     "create|alter"},
    {"unset", "key", "Return a setting to its default.", OPTION_REPEATS, "alter"},
    {"if-not-exists", NULL, "A topic that exists is no error.", 0, "create"},
    {"before", "position", "What to keep from: " POSITION_HELP ". The default is last.", 0,
     "truncate"},
    {"all|a", NULL, "Include internal topics, or settings at their defaults.", 0, "list|describe"},
    OPTION_NAMES,
    OPTION_DRY_RUN("alter|truncate|delete"),
    OPTION_ACCEPT_LOSS("alter"),
    {"yes|y", NULL, "Do not ask on a terminal. A script needs it to harm an internal topic."},
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

static void select_topics(const struct command *command, struct topic_infos *topics)
{
    int32_t count = 0;
    EACH(topic, *topics) {
        if (people_matches(command, topic->name)) {
            topics->items[count++] = *topic;
        }
    }
    topics->count = count;
}

static int list(struct command *command)
{
    struct topic_infos topics;
    struct internal_topics internal;
    struct strings patterns = command->options->words;
    if (!people_connect(command)) {
        return 1;
    }
    if (!client_fetch_topics(command->client, NULL, command->arena, &topics) ||
        !guards_read_internal(command->client, command->arena, &internal)) {
        return people_error(command, "list the topics");
    }
    select_topics(command, &topics);
    const int64_t *sizes = admin_topic_sizes(command->client, command->arena, topics);
    json_t *rows = json_array();
    EACH(topic, topics) {
        if (guards_is_internal(internal, topic->name) && !options_has(command->options, "all") &&
            !strings_contain(patterns, topic->name)) {
            continue;
        }
        struct partition_counts counts = {0};
        partition_counts_add(&counts, topic);
        int replicas = counts.all > 0 ? topic->partitions.items[0].replicas.count : 0;
        json_array_append_new(
            rows, json_pack("{sosisisisiso}", "topic", json_of_string(topic->name), "partitions",
                            counts.all, "replicas", replicas, "under_replicated",
                            counts.under_replicated, "offline", counts.offline, "size_bytes",
                            json_of_number(sizes[topic - topics.items])));
    }
    return report_print(command, rows,
                        patterns.count > 0 ? "No topic matches."
                                           : "No topics. Create one with: ottla topic create NAME");
}

/* The one topic of the command line, and those of its partitions that have a leader. */
static const struct topic_info *find_topic(struct command *command, struct topic_partitions *led)
{
    struct topic_infos topics;
    assert(command->options->words.count == 1);
    const char *name = command->options->words.items[0];
    if (!admin_describe_topics(command->client, command->arena, command->options->words, &topics)) {
        if (client_failure(command->client).code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
            command_error("Topic %s does not exist.", name);
        } else {
            people_error(command, "describe topic %s", name);
        }
        return NULL;
    }
    const struct topic_info *topic = ARRAY_FIND(topics, name);
    if (topic == NULL) {
        command_error("The broker's response lacks topic %s.", name);
        return NULL;
    }
    *led = (struct topic_partitions){0};
    EACH(partition, topic->partitions) {
        if (partition->leader >= 0) {
            *ARRAY_PUSH(command->arena, *led) = (struct topic_partition){name, partition->index};
        }
    }
    admin_sort_unique(led);
    return topic;
}

static json_t *offset_in(struct partition_offsets offsets, struct topic_partition key)
{
    const struct partition_offset *found = ADMIN_FIND(offsets, key);
    return json_of_number(found != NULL && found->failure.code == KAFKA_NONE ? found->offset : -1);
}

/* The connections that sent the most. Nothing without Describe on the cluster. Returns false if
 * some are missing for another reason. */
static bool add_producers(struct command *command, const char *name, json_t *report)
{
    enum { MAX_SHOWN = 20 };
    struct describe_clients_request filter = describe_clients_request_default;
    struct client_list clients;
    filter.states = CLIENTS_OPEN | CLIENTS_CLOSED;
    filter.topic = view_text(name);
    filter.only_producers = true;
    if (!admin_list_clients(command->client, command->arena, filter, CLIENTS_BY_BYTES_IN,
                            &clients)) {
        return client_failure(command->client).code == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    }
    json_t *rows = json_array();
    EACH(listed, clients) {
        const struct describe_clients_response_client *facts = listed->facts;
        EACH_FIELD(topic, facts->topics) {
            if (view_is(topic->name, name) && json_array_size(rows) < MAX_SHOWN) {
                json_array_append_new(
                    rows,
                    json_pack("{sososososo}", "producer", json_of_text(facts->client_id), "user",
                              json_of_text(facts->user), "address", json_of_text(facts->address),
                              "records", json_of_number(topic->records), "last_written",
                              report_time(topic->written_ms)));
            }
        }
    }
    json_object_set_new(report, "producer_count", json_integer(clients.count));
    json_object_set_new(report, "producers", rows);
    return clients.silent_nodes.count == 0 && clients.omitted == 0;
}

/* Apache Kafka knows none of this. */
static void add_use(struct command *command, const char *name, json_t *report)
{
    struct topic_uses uses =
        admin_topic_uses(command->client, command->arena, &(struct strings){&name, 1});
    EACH(use, uses) {
        json_object_set_new(report, "marks", topic_marks_json(use));
        json_object_set_new(report, "last_written", report_time(use->written_ms));
        json_object_set_new(report, "last_read", report_time(use->read_ms));
        if (use->kept_ms >= 0) {
            json_object_set_new(report, "history",
                                json_sprintf("keeps %s of %s, because of the disk limit",
                                             report_duration(command->arena, use->kept_ms),
                                             report_duration(command->arena, use->retention_ms)));
        }
        if (use->marks & MARK_WAITS) {
            json_object_set_new(report, "holds", topic_holds_json(use));
        }
        if (!add_producers(command, name, report) || !uses.is_complete) {
            json_object_set_new(report, "note",
                                json_string("Some brokers did not report all writes and reads."));
        }
    }
}

static int describe(struct command *command)
{
    struct arena *arena = command->arena;
    struct topic_partitions led;
    struct partition_offsets starts;
    struct partition_offsets ends;
    struct resource_configs configs;
    int code = people_begin(command, 1, 1, "topic");
    const struct topic_info *topic = code == 0 ? find_topic(command, &led) : NULL;
    if (topic == NULL) {
        return code != 0 ? code : 1;
    }
    if (!admin_list_offsets(command->client, arena, led, ADMIN_EARLIEST, &starts) ||
        !admin_list_offsets(command->client, arena, led, ADMIN_LATEST, &ends) ||
        !admin_describe_configs(command->client, arena, ADMIN_TOPIC, command->options->words, false,
                                &configs) ||
        !client_check(command->client, configs.items[0].failure.code,
                      view_text(configs.items[0].failure.message))) {
        return people_error(command, "describe topic %s", topic->name);
    }
    json_t *rows = json_array();
    EACH(partition, topic->partitions) {
        struct topic_partition key = {topic->name, partition->index};
        json_array_append_new(rows, json_pack("{sisososososo}", "partition", partition->index,
                                              "leader", json_of_number(partition->leader),
                                              "replicas", json_of_ints(partition->replicas), "isr",
                                              json_of_ints(partition->isr), "start_offset",
                                              offset_in(starts, key), "end_offset",
                                              offset_in(ends, key)));
    }
    json_t *report = json_pack("{sosssoso}", "topic", json_of_string(topic->name), "id",
                               text_uuid(arena, topic->id), "partitions", rows, "settings",
                               people_setting_rows(command, configs.items, ADMIN_SOURCE_TOPIC));
    add_use(command, topic->name, report);
    return report_print(command, report, "");
}

/* Prints a usage error for a setting without a value, or for a count that is out of range. */
static bool read_changes(const struct command *command, struct props *settings)
{
    int64_t replicas = options_number(command->options, "replication-factor", 1);
    if (!people_read_settings(command, settings)) {
        return false;
    }
    return (options_number(command->options, "partitions", 1) > 0 && replicas > 0 &&
            replicas <= INT16_MAX) ||
           command_usage_error(command, "Partitions and replicas start at 1; replicas end at %d.",
                               INT16_MAX) == 0;
}

static int report_names(const struct command *command, const char *verb, struct strings names)
{
    json_t *list = json_array();
    EACH(name, names) {
        json_array_append_new(list, json_of_string(*name));
    }
    return report_done(command, json_pack("{so}", verb, list),
                       names.count == 0
                           ? "Nothing was changed."
                           : text_format(command->arena, "%c%s %s.", verb[0] & ~0x20, verb + 1,
                                         strings_join(command->arena, names, ", ")));
}

static int create(struct command *command)
{
    struct new_topic topic = {
        .partitions = (int32_t)options_number(command->options, "partitions", -1),
        .replication_factor = (int16_t)options_number(command->options, "replication-factor", -1)};
    int code = read_changes(command, &topic.configs) ? people_begin(command, 1, -1, "topic") : 2;
    if (code != 0) {
        return code;
    }
    struct strings names = command->options->words;
    struct strings created = {0};
    struct new_topic *topics = ARRAY_NEW(command->arena, names.count, struct new_topic);
    for (int32_t i = 0; i < names.count; i++) {
        topics[i] = topic;
        topics[i].name = names.items[i];
    }
    const struct list_result *results =
        admin_create_topics(command->client, command->arena, topics, names.count);
    EACH(name, names) {
        if (client_check_failure(command->client, results[name - names.items].failure)) {
            strings_add(command->arena, &created, *name);
        } else if (client_failure(command->client).code != KAFKA_TOPIC_ALREADY_EXISTS ||
                   !options_has(command->options, "if-not-exists")) {
            code = people_error(command, "create topic %s", *name);
        }
    }
    if (code == 0 || created.count > 0) {
        report_names(command, "created", created);
    }
    return code;
}

/* For an internal topic, a script needs --yes, and a terminal has a question of its own. */
static enum consent consent_to(struct command *command, const char *name,
                               enum guarded_change change)
{
    if (!people_asks(command) || options_has(command->options, "dry-run")) {
        return options_has(command->options, "yes|dry-run") ? CONSENT_CONFIRMED : CONSENT_BY_NAME;
    }
    bool needs_answer =
        !guards_check(command->client, command->arena, name, change, CONSENT_BY_NAME) &&
        client_failure(command->client).code == KAFKA_INVALID_TOPIC_EXCEPTION;
    const char *question =
        text_format(command->arena,
                    "%s is an internal topic, and the cluster can lose its state. Go on?", name);
    return needs_answer && people_ask(command, question) ? CONSENT_CONFIRMED : CONSENT_BY_NAME;
}

static int alter(struct command *command)
{
    const struct options *given = command->options;
    struct props settings = {0};
    if (options_count(given, "partitions|replication-factor|config|unset") == 0) {
        return command_usage_error(command,
                                   "Give --partitions, --replication-factor, --config or --unset.");
    }
    int code = read_changes(command, &settings) ? people_begin(command, 1, 1, "topic") : 2;
    if (code != 0) {
        return code;
    }
    const char *name = given->words.items[0];
    struct strings unset = options_values(given, "unset");
    const struct planned_change planned = {ADMIN_TOPIC, name, settings, unset,
                                           (int32_t)options_number(given, "partitions", 0)};
    enum guarded_change change = guards_config_change(name, settings, unset);
    enum consent consent = consent_to(command, name, change);
    if (!guards_check(command->client, command->arena, name, change, consent)) {
        return people_error(command, "change the settings of topic %s", name);
    }
    if (!people_accept_change(command, &planned, &code)) {
        return code;
    }
    if (options_count(given, "config|unset") > 0 &&
        !guarded_alter(command->client, command->arena, name, settings, unset, consent)) {
        return people_error(command, "change the settings of topic %s", name);
    }
    if (options_has(given, "partitions") &&
        !admin_create_partitions(command->client, command->arena, name,
                                 (int32_t)options_number(given, "partitions", 0))) {
        return people_error(command, "add partitions to topic %s", name);
    }
    if (options_has(given, "replication-factor") &&
        people_replicate(command, name, (int32_t)options_number(given, "replication-factor", 0)) !=
            0) {
        return 1;
    }
    return report_names(command, "altered", given->words);
}

/* Compaction and transaction markers make the number of records smaller. */
static const char *describe_count(const struct command *command, int64_t count)
{
    return text_format(command->arena, "up to %" PRId64 " record%s", count, count == 1 ? "" : "s");
}

/* A dry run prints the question as a statement, and declines. */
static bool confirm(struct command *command, const char *deletion)
{
    if (!options_has(command->options, "dry-run")) {
        return people_confirm(command, text_format(command->arena, "Delete %s?", deletion));
    }
    const char *sentence = text_format(command->arena, "Would delete %s.", deletion);
    report_done(command, json_pack("{s[o]}", "losses", json_of_string(sentence)), sentence);
    return false;
}

static bool wants_counts(const struct command *command)
{
    return people_asks(command) || options_has(command->options, "dry-run");
}

/* The offsets between each topic's log starts and ends; -1 if they are not known. */
static int64_t *count_records(struct command *command, struct strings names)
{
    struct arena *arena = command->arena;
    int64_t *counts = ARRAY_NEW(arena, names.count, int64_t);
    struct topic_infos topics = {0};
    struct topic_infos online = {0};
    struct partition_offsets starts;
    struct partition_offsets ends;
    bool is_read = client_fetch_topics(command->client, &names, arena, &topics);
    EACH(topic, topics) {
        struct partition_counts partitions = {0};
        partition_counts_add(&partitions, topic);
        if (topic->error_code == KAFKA_NONE && partitions.offline == 0) {
            *ARRAY_PUSH(arena, online) = *topic;
        }
    }
    struct topic_partitions keys = admin_partitions_of(arena, online);
    admin_sort_unique(&keys);
    is_read = is_read && admin_list_offsets(command->client, arena, keys, ADMIN_LATEST, &ends) &&
              admin_list_offsets(command->client, arena, keys, ADMIN_EARLIEST, &starts);
    for (int32_t i = 0; i < names.count; i++) {
        const struct topic_info *topic = is_read ? ARRAY_FIND(online, names.items[i]) : NULL;
        counts[i] = topic != NULL ? 0 : -1;
        for (int32_t k = 0; counts[i] >= 0 && topic != NULL && k < topic->partitions.count; k++) {
            const struct topic_partition key = {topic->name, topic->partitions.items[k].index};
            const struct partition_offset *start = ADMIN_FIND(starts, key);
            const struct partition_offset *end = ADMIN_FIND(ends, key);
            bool is_known = start->failure.code == KAFKA_NONE && end->failure.code == KAFKA_NONE;
            counts[i] = is_known ? counts[i] + max_i64(end->offset - start->offset, 0) : -1;
        }
    }
    return counts;
}

/* A topic that cannot be counted may still be deleted. */
static bool confirm_deletion(struct command *command, struct strings names)
{
    struct arena *arena = command->arena;
    struct strings parts = {0};
    const int64_t *counts = wants_counts(command) ? count_records(command, names) : NULL;
    EACH_OF(count, counts, names.count) {
        strings_add(arena, &parts,
                    text_format(arena, "%s (%s)", names.items[count - counts],
                                *count >= 0 ? describe_count(command, *count) : "size unknown"));
    }
    return confirm(command,
                   text_format(arena, "%s with all records", strings_join(arena, parts, ", ")));
}

static int delete_topics(struct command *command)
{
    struct strings names = command->options->words;
    int code = people_begin(command, 1, -1, "topic");
    if (code != 0 || !confirm_deletion(command, names)) {
        return code != 0 ? code : !options_has(command->options, "dry-run");
    }
    struct internal_topics internal = {0};
    struct strings confirmed = {0};
    struct strings deleted = {0};
    if (people_asks(command) &&
        !guards_read_named(command->client, command->arena, names, &internal)) {
        return people_error(command, "delete topic %s", names.items[0]);
    }
    EACH(name, names) {
        if (guards_is_internal(internal, *name) &&
            consent_to(command, *name, GUARDED_DELETION) == CONSENT_CONFIRMED) {
            strings_add(command->arena, &confirmed, *name);
        }
    }
    const struct list_result *results = guarded_delete_all(
        command->client, command->arena, names,
        options_has(command->options, "yes") ? CONSENT_CONFIRMED : CONSENT_BY_NAME, confirmed);
    EACH(name, names) {
        if (client_check_failure(command->client, results[name - names.items].failure)) {
            strings_add(command->arena, &deleted, *name);
        } else {
            code = people_error(command, "delete topic %s", *name);
        }
    }
    if (deleted.count > 0) {
        report_names(command, "deleted", deleted);
    }
    return code;
}

/* -1 if it is confirmed, and otherwise the exit code. */
static int confirm_truncation(struct command *command, struct topic_partitions led,
                              struct partition_offsets starts)
{
    struct partition_offsets ends;
    int64_t count;
    int64_t all;
    if (!wants_counts(command)) {
        return -1;
    }
    if (!position_count_before(command, starts, &count) ||
        !position_offsets(command, led, (struct position){POSITION_LAST}, &ends) ||
        !position_count_before(command, ends, &all)) {
        return people_error(command, "count the records");
    }
    const char *deletion =
        text_format(command->arena, "%s of %s, and keep %s", describe_count(command, count),
                    command->options->words.items[0],
                    all > count ? describe_count(command, all - count) : "none");
    return confirm(command, deletion) ? -1 : !options_has(command->options, "dry-run");
}

static int truncate_topic(struct command *command)
{
    const char *text = options_value(command->options, "before");
    struct position before;
    struct topic_partitions led;
    struct partition_offsets offsets;
    const char *error = position_parse_exact(command->arena, text != NULL ? text : "last",
                                             clock_wall_ms(), &before);
    int code = error != NULL ? command_usage_error(command, "%s", error)
                             : people_begin(command, 1, 1, "topic");
    const struct topic_info *topic = code == 0 ? find_topic(command, &led) : NULL;
    if (topic == NULL) {
        return code != 0 ? code : 1;
    }
    if (led.count < topic->partitions.count) {
        return command_error("Cannot truncate topic %s: a partition has no leader.", topic->name);
    }
    enum consent consent = consent_to(command, topic->name, GUARDED_TRUNCATION);
    if (!guards_check(command->client, command->arena, topic->name, GUARDED_TRUNCATION, consent) ||
        !position_offsets(command, led, before, &offsets)) {
        return people_error(command, "truncate topic %s", topic->name);
    }
    code = confirm_truncation(command, led, offsets);
    if (code >= 0) {
        return code;
    }
    if (!guarded_truncate(command->client, command->arena, topic->name, offsets, consent)) {
        return people_error(command, "truncate topic %s", topic->name);
    }
    json_t *rows = json_array();
    EACH(start, offsets) {
        json_array_append_new(rows, json_pack("{siso}", "partition", start->key.partition,
                                              "start_offset", json_of_number(start->offset)));
    }
    return report_print(command, rows, "The topic has no partitions.");
}

int people_topic_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"list", "List the topics, or those that match a pattern such as 'shop.*'.", list},
        {"describe", "Show a topic's partitions, offsets, settings and producers.", describe},
        {"create", "Create topics.", create},
        {"alter", "Change a topic's partition count, replication factor or settings.", alter},
        {"truncate", "Delete the oldest records of a topic, or all.", truncate_topic},
        {"delete", "Delete topics.", delete_topics},
        {0},
    };
    static const struct command_spec spec = {"ottla topic", "Manages topics.", options, NULL,
                                             subcommands,   "[topic ...]",     true,    2};
    return command_main(&spec, count, words);
}
