/* The active controller does the work, so an interrupted command stops only its progress report. */
#include "cli/shortcuts/balance.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cli/shortcuts/people.h"
#include "cli/shortcuts/report.h"
#include "client/admin/plans/balance.h"
#include "client/admin/configs.h"
#include "io/clock.h"

enum { POLL_MS = 250, SLOW_POLL_MS = 2000, LINE_INTERVAL_MS = 5000, PLAN_MAX_PARTITIONS = 5000 };

enum outcome { OUTCOME_PENDING, OUTCOME_DONE, OUTCOME_CANCELLED, OUTCOME_UNKNOWN };

/* A drain, a replication factor change, or else a rebalance. */
struct watch {
    struct ints drained;
    const char *topic;
    int32_t factor;
    struct strings warnings; /* that were printed */
    uint64_t next_line_ms;
};

static void print_warnings(struct command *command, struct arena *scratch,
                           const struct describe_balance_response *status, struct strings *printed)
{
    EACH_FIELD(warning, status->warnings) {
        const char *text = text_printable(scratch, *warning);
        if (!strings_contain(*printed, text)) {
            strings_add(command->arena, printed, text_mutable(command->arena, text));
            people_progress("%s", "");
            fflush(stdout);
            fprintf(stderr, "Warning: %s\n", text);
        }
    }
}

static int show_plan(struct command *command, bool is_preview, struct ints drained)
{
    const struct describe_balance_request request = {.is_preview = is_preview,
                                                     .drain = drained.items,
                                                     .drain_count = drained.count,
                                                     .max_partitions = PLAN_MAX_PARTITIONS};
    struct describe_balance_response status;
    if (!admin_describe_balance(command->client, command->arena, &request, &status)) {
        return people_error(command, "make the plan");
    }
    json_t *report = balance_json(&status);
    if (!options_has(command->options, "json")) {
        json_object_del(report, "warnings");
        json_object_del(report, "rebalance_cancelled");
    }
    report_print(command, report, "");
    print_warnings(command, command->arena, &status, &(struct strings){0});
    return 0;
}

static enum outcome outcome_of(const struct watch *watch,
                               const struct describe_balance_response *status)
{
    enum outcome outcome = OUTCOME_DONE;
    assert(watch->topic == NULL || watch->drained.count == 0);
    if (watch->topic == NULL && watch->drained.count == 0) {
        outcome = status->is_rebalancing ? OUTCOME_PENDING : OUTCOME_DONE;
        return status->is_cancelled ? OUTCOME_CANCELLED : outcome;
    }
    if (watch->topic != NULL && status->replication_factor != watch->factor) {
        return status->pending_factor == watch->factor ? OUTCOME_PENDING : OUTCOME_CANCELLED;
    }
    EACH_FIELD(broker, status->brokers) {
        if (broker->replicas > 0 && ints_contain(watch->drained, broker->broker_id)) {
            if (!view_is(broker->state, "draining")) {
                return OUTCOME_CANCELLED;
            }
            outcome = OUTCOME_PENDING;
        }
    }
    return outcome;
}

static void print_progress(struct watch *watch, struct arena *scratch,
                           const struct describe_balance_response *status)
{
    const char *line = text_format(
        scratch, "%" PRId64 " partition%s left, %s to copy%s", status->partitions_left,
        status->partitions_left == 1 ? "" : "s", report_bytes(scratch, status->bytes_left),
        status->is_paused ? "; paused until `ottla cluster balance resume`" : "");
    people_progress("%s", line);
    if (!isatty(STDERR_FILENO) && clock_monotonic_ms() >= watch->next_line_ms) {
        watch->next_line_ms = clock_monotonic_ms() + LINE_INTERVAL_MS;
        fprintf(stderr, "%s\n", line);
    }
}

/* Returns 0 when the work is done, or with --no-wait after the warnings. */
static int follow(struct command *command, struct watch watch, const char *noun)
{
    const struct describe_balance_request request = {.topic = view_text(watch.topic)};
    enum outcome outcome = OUTCOME_PENDING;
    for (int polls = 0; outcome == OUTCOME_PENDING; polls++) {
        struct describe_balance_response status;
        struct arena scratch;
        array_arena_init(&scratch);
        outcome = OUTCOME_UNKNOWN;
        if (admin_describe_balance(command->client, &scratch, &request, &status)) {
            print_warnings(command, &scratch, &status, &watch.warnings);
            outcome = options_has(command->options, "no-wait") ? OUTCOME_DONE
                                                               : outcome_of(&watch, &status);
        }
        if (outcome == OUTCOME_PENDING) {
            print_progress(&watch, &scratch, &status);
            poll(NULL, 0, polls * POLL_MS < LINE_INTERVAL_MS ? POLL_MS : SLOW_POLL_MS);
        }
        arena_free(&scratch);
    }
    people_progress("%s", "");
    if (outcome == OUTCOME_UNKNOWN) {
        return people_error(command, "follow the %s, which continues in the cluster", noun);
    }
    return outcome == OUTCOME_DONE ? 0 : command_error("The %s was cancelled.", noun);
}

static int report_end(const struct command *command, const char *sentence)
{
    bool has_waited = !options_has(command->options, "no-wait");
    return report_done(command, json_pack("{sb}", "finished", has_waited),
                       has_waited ? sentence
                                  : "Started. `ottla cluster balance` shows the progress.");
}

/* Reads the broker ids and connects. Returns 0, or the exit code. */
static int begin_with_brokers(struct command *command, struct ints *brokers)
{
    assert(brokers->count == 0);
    if (!people_expect_words(command, 1, -1, "broker id")) {
        return 2;
    }
    EACH(word, command->options->words) {
        int32_t id;
        if (!text_to_int32(*word, &id) || id < 0) {
            return command_usage_error(command, "Not a broker id: %s", *word);
        }
        ints_add(command->arena, brokers, id);
    }
    ints_sort_unique(brokers);
    return people_connect(command) ? 0 : 1;
}

static const char *name_brokers(struct arena *arena, struct ints brokers)
{
    assert(brokers.count > 0);
    return text_format(arena, "broker%s %s", brokers.count > 1 ? "s" : "",
                       ints_join(arena, brokers, ", "));
}

int people_drain(struct command *command)
{
    struct ints brokers = {0};
    int code = begin_with_brokers(command, &brokers);
    if (code != 0 || options_has(command->options, "dry-run")) {
        return code != 0 ? code : show_plan(command, true, brokers);
    }
    const char *names = name_brokers(command->arena, brokers);
    if (!admin_alter_balance(command->client, command->arena, "drain", brokers)) {
        return people_error(command, "drain %s", names);
    }
    if (follow(command, (struct watch){brokers}, "drain") != 0) {
        return 1;
    }
    return report_end(command, text_format(command->arena,
                                           "No replicas are left on %s. The cordon stays until "
                                           "`ottla cluster uncordon`.",
                                           names));
}

int people_uncordon(struct command *command)
{
    struct ints brokers = {0};
    int code = begin_with_brokers(command, &brokers);
    if (code != 0) {
        return code;
    }
    const char *names = name_brokers(command->arena, brokers);
    if (!admin_alter_balance(command->client, command->arena, "uncordon", brokers)) {
        return people_error(command, "uncordon %s", names);
    }
    return report_done(command, json_pack("{so}", "uncordoned", json_of_ints(brokers)),
                       text_format(command->arena, "Uncordoned %s.", names));
}

/* The partitions that the brokers lead; -1 on failure. */
static int count_leaders(struct client *client, struct ints brokers)
{
    struct arena arena;
    struct topic_infos topics = {0};
    int count = 0;
    array_arena_init(&arena);
    bool is_known = client_fetch_topics(client, NULL, &arena, &topics);
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            count += ints_contain(brokers, partition->leader);
        }
    }
    arena_free(&arena);
    return is_known ? count : -1;
}

/* Waits while the brokers' leaderships become fewer. Returns the exit code. */
static int await_demotion(struct command *command, struct ints brokers)
{
    enum { CHECK_MS = 250, STALL_MS = 10000 };
    int min = INT32_MAX;
    for (int stalled_ms = 0; stalled_ms < STALL_MS; stalled_ms += CHECK_MS) {
        int left = count_leaders(command->client, brokers);
        if (left <= 0) {
            return left == 0 ? 0 : people_error(command, "follow the demotion");
        }
        if (left < min) {
            min = left;
            stalled_ms = 0;
        }
        poll(NULL, 0, CHECK_MS);
    }
    return command_error("The demotion is in effect, but no other broker can lead %d of the "
                         "partitions now. They move as soon as one can.",
                         min);
}

static int set_demoted(struct command *command, bool is_demoted)
{
    struct ints brokers = {0};
    int code = begin_with_brokers(command, &brokers);
    if (code != 0) {
        return code;
    }
    const char *names = name_brokers(command->arena, brokers);
    if (!admin_alter_default_list(command->client, command->arena, DEMOTED_KEY,
                                  ints_join(command->arena, brokers, ","), is_demoted)) {
        return people_error(command, "%s %s", is_demoted ? "demote" : "promote", names);
    }
    if (!is_demoted) {
        return report_done(
            command, json_pack("{so}", "promoted", json_of_ints(brokers)),
            text_format(command->arena,
                        "Promoted %s. `ottla cluster elect` returns the leaderships at once.",
                        names));
    }
    if (!options_has(command->options, "no-wait") && await_demotion(command, brokers) != 0) {
        return 1;
    }
    return report_done(
        command, json_pack("{so}", "demoted", json_of_ints(brokers)),
        text_format(command->arena, "Demoted %s, until `ottla cluster promote`.", names));
}

int people_demote(struct command *command)
{
    return set_demoted(command, true);
}

int people_promote(struct command *command)
{
    return set_demoted(command, false);
}

int people_rebalance(struct command *command)
{
    int code = people_begin(command, 0, 0, "");
    if (code != 0) {
        return code;
    }
    if (options_has(command->options, "dry-run")) {
        return show_plan(command, true, (struct ints){0});
    }
    if (!admin_alter_balance(command->client, command->arena, "rebalance", (struct ints){0})) {
        return people_error(command, "rebalance the cluster");
    }
    if (follow(command, (struct watch){0}, "rebalance") != 0) {
        return 1;
    }
    return report_end(command, "The rebalance has finished. `ottla cluster elect` moves leadership "
                               "to the preferred leaders at once.");
}

int people_balance(struct command *command)
{
    static const char *const actions[][2] = {
        {"pause", "Paused balancing. Running reassignments finish, and no others start."},
        {"resume", "Resumed balancing."},
        {"cancel", "Cancelled all drains, rebalances and replication factor changes. Running "
                   "reassignments finish, and cordons stay."},
    };
    struct strings words = command->options->words;
    const char *sentence = NULL;
    if (!people_expect_words(command, 0, 1, "")) {
        return 2;
    }
    for (size_t i = 0; words.count > 0 && i < sizeof actions / sizeof *actions; i++) {
        sentence = strcmp(words.items[0], actions[i][0]) == 0 ? actions[i][1] : sentence;
    }
    if (words.count > 0 && sentence == NULL) {
        return command_usage_error(command, "Expected pause, resume or cancel: %s", words.items[0]);
    }
    if (!people_connect(command)) {
        return 1;
    }
    if (sentence == NULL) {
        return show_plan(command, false, (struct ints){0});
    }
    if (!admin_alter_balance(command->client, command->arena, words.items[0], (struct ints){0})) {
        return people_error(command, "%s balancing", words.items[0]);
    }
    return report_done(command, json_pack("{ss}", "action", words.items[0]), sentence);
}

int people_replicate(struct command *command, const char *topic, int32_t factor)
{
    assert(command->client != NULL);
    if (!admin_change_replication_factor(command->client, command->arena, topic, factor)) {
        return people_error(command, "change the replication factor of topic %s", topic);
    }
    return follow(command, (struct watch){.topic = topic, .factor = factor},
                  "replication factor change");
}
