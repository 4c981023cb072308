/* The options and the output of the commands; client/provision/ does the work. */
#include "cli/shortcuts/apply.h"

#include <string.h>

#include "cli/shortcuts/balance.h"
#include "cli/shortcuts/report.h"
#include "cli/shortcuts/people.h"
#include "cli/shortcuts/registry_choice.h"
#include "client/provision/apply.h"
#include "client/provision/export.h"
#include "client/provision/manifest_files.h"
#include "security/http_client.h"

static const struct option_spec apply_options[] = {
    {"file|f", "path", "A YAML or JSON file, a directory of YAML files, or - for stdin.",
     OPTION_REPEATS},
    {"dry-run|n", NULL, "Print the changes, and make none."},
    {"add-partitions", NULL, "Add partitions to existing topics, which moves their keys."},
    {"keep-partitions", NULL, "Only warn if a topic has more partitions than the file says."},
    {"change-replication", NULL, "Change the replication factor of existing topics, on Ottla."},
    {"no-wait", NULL, "Do not wait until their replicas have moved.", 0, "change-replication"},
    {"update-passwords", NULL, "Also set the passwords of existing users."},
    OPTION_REGISTRY,
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

static const struct option_spec export_options[] = {
    OPTION_REGISTRY,
    {"no-schemas", NULL, "Leave out the schemas."},
    OPTIONS_PEOPLE,
    {0},
};

struct output {
    struct command *command;
    json_t *changes; /* null without --json */
};

static bool connect_both(struct command *command, struct remote_registry *registry)
{
    if (!people_load_config(command)) {
        return false;
    }
    *registry = people_registry(command);
    return command_start_client(command, "ottla");
}

static int print_error(struct arena *arena, const char *text)
{
    return command_error("%s", text_printable(arena, view_text(text)));
}

static void report(struct apply *apply, enum apply_event event, const char *place, int code,
                   const char *text)
{
    const struct output *output = apply->context;
    (void)code;
    if (event == APPLY_DIFFERENCE || event == APPLY_WARNING) {
        if (apply->is_check) { /* the real pass would repeat it */
            print_error(apply->arena, text_format(apply->arena, "WARN %s: %s", place, text));
        }
    } else if (event == APPLY_FAILURE) {
        print_error(apply->arena, text_format(apply->arena, "%s: %s", place, text));
    } else if (apply->is_check != options_has(output->command->options, "dry-run")) {
        return;
    } else if (output->changes != NULL) {
        json_array_append_new(output->changes, json_pack("{soso}", "place", json_of_string(place),
                                                         "change", json_of_string(text)));
    } else {
        puts(text_printable(apply->arena, view_text(text)));
    }
}

static bool replicate(struct apply *apply, const char *topic, int32_t factor)
{
    const struct output *output = apply->context;
    struct last_failure *failure = client_last_failure(apply->client);
    struct cluster_info cluster;
    if (!apply->is_check) {
        return people_replicate(output->command, topic, factor) == 0 ||
               failure_set(failure, FAILURE_ARGUMENT, "The change did not complete.");
    }
    return client_cluster(apply->client, apply->arena, &cluster) &&
           (factor <= cluster.nodes.count ||
            failure_set(failure, FAILURE_ARGUMENT, "Only %d brokers are up.", cluster.nodes.count));
}

static int check_and_apply(struct apply *apply, const struct output *output)
{
    bool is_dry = options_has(output->command->options, "dry-run");
    bool is_done = apply_manifest(apply);
    if (is_done && !is_dry && apply->counts[APPLY_CHANGE] > 0) {
        apply->is_check = false;
        is_done = apply_manifest(apply);
    }
    int changes = apply->counts[APPLY_CHANGE];
    if (output->changes != NULL) {
        report_print(output->command, output->changes, "");
    } else if (is_done && changes == 0) {
        puts("Nothing to change.");
    } else if (is_done) {
        printf("%s %d change%s.\n", is_dry ? "Would make" : "Made", changes,
               changes == 1 ? "" : "s");
    }
    return is_done ? 0
           : apply->is_check
               ? command_error("Nothing was changed.")
               : command_error("Only a part was applied. Fix that, and run it again.");
}

static int run_apply(struct command *command)
{
    const struct options *given = command->options;
    struct manifest manifest = manifest_new(command->arena);
    struct strings files = options_values(given, "file");
    struct remote_registry registry;
    EACH(word, given->words) {
        strings_add(command->arena, &files, *word);
    }
    if (files.count == 0) {
        return command_usage_error(command, "Name a file with -f.");
    }
    EACH(file, files) {
        manifest_load(&manifest, *file);
    }
    if (!manifest_finish(&manifest)) {
        return print_error(command->arena, manifest.error);
    }
    if (!connect_both(command, &registry)) {
        return 1;
    }
    if (manifest.schemas.count > 0 &&
        (!people_check_registry(command, &registry) || registry.urls.count == 0)) {
        return command_usage_error(command, "The file has schemas. Name their --registry.");
    }
    struct output output = {command, options_has(given, "json") ? json_array() : NULL};
    struct apply apply = {&manifest,
                          command->client,
                          command->arena,
                          registry_access_of(&registry),
                          .is_check = true,
                          .adds_partitions = options_has(given, "add-partitions"),
                          .keeps_partitions = options_has(given, "keep-partitions"),
                          .updates_passwords = options_has(given, "update-passwords"),
                          .replicate = options_has(given, "change-replication") ? replicate : NULL,
                          .report = report,
                          .context = &output};
    struct http_client connections;
    remote_keep_connections(&registry, &connections);
    int code = check_and_apply(&apply, &output);
    http_client_free(&connections);
    return code;
}

static int run_export(struct command *command)
{
    struct remote_registry registry;
    struct buffer text = {0};
    struct strings warnings = {0};
    if (!people_expect_words(command, 0, 0, "")) {
        return 2;
    }
    if (!connect_both(command, &registry)) {
        return 1;
    }
    if (options_has(command->options, "no-schemas")) {
        registry.urls.count = 0;
    } else if (!people_check_registry(command, &registry) || registry.urls.count == 0) {
        registry.urls.count = 0;
        command_error("WARN Schemas are left out. Name their --registry, or give --no-schemas.");
    }
    struct http_client connections;
    remote_keep_connections(&registry, &connections);
    bool is_done = export_cluster(command->client, command->arena, registry_access_of(&registry),
                                  &text, &warnings);
    if (is_done) {
        EACH(warning, warnings) {
            print_error(command->arena, text_format(command->arena, "WARN %s", *warning));
        }
        fwrite(text.data, 1, text.length, stdout);
    }
    http_client_free(&connections);
    buffer_free(&text);
    return is_done
               ? 0
               : print_error(command->arena, text_format(command->arena, "Cannot export: %s",
                                                         client_failure(command->client).message));
}

int people_apply_main(int count, char **words)
{
    static const struct command_spec spec = {"ottla apply",
                                             "Creates and updates the topics, users, ACLs, schemas "
                                             "and seed records of a file. It deletes\n"
                                             "nothing. See docs/reference/topics-and-groups.md.",
                                             apply_options,
                                             run_apply,
                                             NULL,
                                             "[file ...]",
                                             true,
                                             2};
    return command_main(&spec, count, words);
}

int people_export_main(int count, char **words)
{
    static const struct command_spec spec = {
        "ottla export",
        "Prints a cluster's topics, groups, users, ACLs and schemas as a file for `ottla apply`.",
        export_options,
        run_export,
        NULL,
        "",
        true,
        2};
    return command_main(&spec, count, words);
}
