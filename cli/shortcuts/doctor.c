/* `ottla doctor`. */
#include "cli/shortcuts/people.h"

#include <assert.h>

#include "cli/shortcuts/report.h"
#include "client/admin/doctor/findings.h"
#include "client/admin/doctor/sync_times.h"
#include "io/clock.h"

static const struct option_spec options[] = {
    {"strict", NULL, "Also exit with 1 after a warning or a skipped check."},
    {"ignore", "check", "Leave out the findings of this check, such as racks.", OPTION_REPEATS},
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

static void print_finding(struct arena *arena, const struct finding *finding)
{
    int32_t count = finding->brokers.count;
    assert(finding->remedy != NULL);
    const char *check = text_printable(arena, view_text(finding->check));
    printf("%s %s", text_upper(arena, doctor_severity_name(finding->severity)), check);
    if (count > 0) {
        printf(", %s %s", count > 1 ? "brokers" : "broker",
               ints_join(arena, finding->brokers, ", "));
    }
    if (finding->subject != NULL && finding->since_ms >= 0) {
        printf(", for %s", report_duration(arena, clock_wall_ms() - finding->since_ms));
    }
    printf("\n  %s\n  Remedy: %s\n", text_printable(arena, view_text(finding->problem)),
           text_printable(arena, view_text(finding->remedy)));
    if (finding->subject != NULL) {
        printf("  See " DOCTOR_LINK_FORMAT "\n", check);
    }
    putchar('\n');
}

static int run(struct command *command)
{
    struct arena *arena = command->arena;
    struct strings ignored = options_values(command->options, "ignore");
    struct cluster_facts facts;
    struct findings shown = {0};
    int counts[SEVERITY_COUNT] = {0};
    if (!people_expect_words(command, 0, 0, "")) {
        return 2;
    }
    EACH(check, ignored) {
        if (!strings_contain(text_split(arena, PROBLEM_CHECKS, ','), *check)) {
            return command_usage_error(command, "Unknown check '%s'; choose from: " PROBLEM_CHECKS,
                                       *check);
        }
    }
    if (!people_connect(command)) {
        return 1;
    }
    if (!doctor_gather(command->client, arena, client_settings(command->client)->api_timeout_ms / 2,
                       &facts)) {
        return people_error(command, "check the cluster");
    }
    struct findings all = doctor_examine(arena, &facts);
    EACH(finding, all) {
        if (!strings_contain(ignored, finding->check)) {
            *ARRAY_PUSH(arena, shown) = *finding;
            counts[finding->severity]++;
        }
    }
    EACH_OF(finding, shown.items, options_has(command->options, "json") ? 0 : shown.count) {
        print_finding(arena, finding);
    }
    EACH_OF(broker, facts.brokers.items,
            options_has(command->options, "json") ? 0 : facts.brokers.count) {
        double mean_ms = sync_time_of(&broker->load).mean_ms;
        if (mean_ms >= 0) {
            printf("A sync on broker %d takes %.2f ms.\n", broker->node.id, mean_ms);
        }
    }
    report_done(command, doctor_json(shown),
                shown.count == 0 ? "No problems found."
                                 : text_format(arena, "Errors: %d, warnings: %d, skipped: %d.",
                                               counts[SEVERITY_ERROR], counts[SEVERITY_WARNING],
                                               counts[SEVERITY_SKIPPED]));
    return (options_has(command->options, "strict") ? shown.count : counts[SEVERITY_ERROR]) > 0;
}

int people_doctor_main(int count, char **words)
{
    static const struct command_spec spec = {"ottla doctor",
                                             "Checks a running cluster for common problems, and "
                                             "names their remedies. Exits with 1 after an error.",
                                             options,
                                             run,
                                             NULL,
                                             "",
                                             true,
                                             2};
    return command_main(&spec, count, words);
}
