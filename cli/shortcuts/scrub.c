/* `ottla scrub`. The brokers do the work, so it goes on without the command. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <poll.h>

#include "cli/shortcuts/report.h"
#include "client/admin/cluster.h"
#include "messages/scrub.h"

enum { POLL_MS = 100 };

/* Lists the brokers. Returns 0, or the exit code. */
static int begin(struct command *command, struct cluster_info *cluster)
{
    int code = people_begin(command, 0, 0, "");
    if (code != 0) {
        return code;
    }
    return admin_describe_cluster(command->client, command->arena, true, cluster)
               ? 0
               : people_error(command, "describe the cluster");
}

static bool describe(struct client *client, struct arena *arena, int32_t broker,
                     struct describe_scrub_response *response)
{
    return client_request(client, TO_NODE(broker), API_DESCRIBE_SCRUB,
                          &describe_scrub_request_default, arena, response) &&
           client_check(client, response->error_code, VIEW_NULL);
}

static void wait_for(struct client *client, int32_t broker)
{
    for (bool is_running = true; is_running;) {
        struct describe_scrub_response response;
        struct arena arena;
        arena_init(&arena, SIZE_MAX / 2);
        is_running =
            describe(client, &arena, broker, &response) && view_is(response.state, "running");
        if (is_running) {
            people_progress(
                "Broker %d: %s so far", broker,
                report_bytes(&arena, response.read_bytes > 0 ? response.read_bytes : 0));
            poll(NULL, 0, POLL_MS);
        }
        arena_free(&arena);
    }
    people_progress("%s", "");
}

static int report(struct command *command, const struct cluster_info *cluster, bool waits)
{
    json_t *rows = json_array();
    bool is_clean = true;
    EACH(node, cluster->nodes) {
        struct describe_scrub_response pass = {.state = VIEW_LITERAL("fenced"),
                                               .age_ms = -1,
                                               .read_bytes = -1,
                                               .corrupt_ranges = -1,
                                               .errors = -1};
        if (waits && !node->is_fenced) {
            wait_for(command->client, node->id);
        }
        if (!node->is_fenced && !describe(command->client, command->arena, node->id, &pass)) {
            json_decref(rows);
            return people_error(command, "describe the scrub of broker %d", node->id);
        }
        json_t *row = json_pack(
            "{sisosososososo}", "broker", node->id, "state", json_of_text(pass.state),
            "age_seconds", json_of_number(pass.age_ms >= 0 ? pass.age_ms / 1000 : -1), "read_bytes",
            json_of_number(pass.read_bytes), "corrupt_ranges", json_of_number(pass.corrupt_ranges),
            "errors", json_of_number(pass.errors), "problem",
            pass.problem.length > 0 ? json_of_text(pass.problem) : json_null());
        assert(row != NULL);
        json_array_append_new(rows, row);
        is_clean = is_clean && pass.corrupt_ranges == 0 && pass.errors == 0 &&
                   (!waits || view_is(pass.state, "idle"));
    }
    report_print(command, rows, "There are no brokers.");
    return is_clean ? 0 : 1;
}

static int status(struct command *command)
{
    struct cluster_info cluster = {0};
    int code = begin(command, &cluster);
    return code != 0 ? code : report(command, &cluster, false);
}

static int start(struct command *command)
{
    struct cluster_info cluster = {0};
    const struct start_scrub_request request = {.reads_remote =
                                                    options_has(command->options, "remote")};
    int code = begin(command, &cluster);
    if (code != 0) {
        return code;
    }
    EACH(node, cluster.nodes) {
        struct start_scrub_response response;
        if (!node->is_fenced &&
            !(client_request(command->client, TO_NODE(node->id), API_START_SCRUB, &request,
                             command->arena, &response) &&
              client_check(command->client, response.error_code, response.error_message))) {
            return people_error(command, "start the scrub of broker %d", node->id);
        }
    }
    return report(command, &cluster, options_has(command->options, "wait"));
}

int people_scrub_main(int count, char **words)
{
    static const struct option_spec options[] = {
        {"remote", NULL, "Also read the remote segments of tiered topics.", 0, "start"},
        {"wait", NULL, "Show the progress until all brokers are done.", 0, "start"},
        OPTION_JSON,
        OPTIONS_PEOPLE,
        {0},
    };
    static const struct subcommand subcommands[] = {
        {"start", "Start a pass on every broker now.", start},
        {"status", "Show each broker's latest pass. Exits with 1 if it found anything.", status},
        {0},
    };
    static const struct command_spec spec = {
        .name = "ottla scrub",
        .description = "Checks the stored logs for corruption, which other replicas then repair.",
        .options = options,
        .subcommands = subcommands,
        .help_succeeds = true,
        .usage_code = 2};
    return command_main(&spec, count, words);
}
