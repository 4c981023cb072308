/* kafka-metadata-quorum. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "client/admin/cluster.h"
#include "cli/command/columns.h"
#include "cli/command/command.h"
#include "cli/tools/tools.h"
#include "client/util/json_text.h"
#include "io/clock.h"

#define NOT_A_CONTROLLER " Is this a valid controller configuration file?"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_BOOTSTRAP_CONTROLLER,
    {"command-config", "file",
     "A properties file with client settings; for add-controller, the new controller's."},
    {"status", NULL, "Show a summary.", 0, "describe"},
    {"replication", NULL, "Show the progress of each replica.", 0, "describe"},
    {"human-readable", NULL, "Show ages instead of timestamps.", 0, "replication"},
    {"controller-id|i", "id", "The voter's node id.", OPTION_INT32, "remove-controller"},
    {"controller-directory-id|d", "id", "The voter's directory id.", 0, "remove-controller"},
    {"unregister", NULL, "Also unregister the controller.", 0, "remove-controller"},
    {"dry-run", NULL, "Only show what would be done.", 0, "add-controller|remove-controller"},
    {0},
};

static const char *endpoints_text(struct arena *arena, struct quorum_endpoints endpoints,
                                  bool is_json)
{
    struct strings texts = {0};
    EACH(endpoint, endpoints) {
        const struct address *address = &endpoint->address;
        const char *text =
            text_format(arena, strchr(address->host, ':') != NULL ? "%s://[%s]:%d" : "%s://%s:%d",
                        endpoint->listener, address->host, address->port);
        strings_add(arena, &texts, is_json ? json_text_quote(arena, text) : text);
    }
    return strings_join(arena, texts, ", ");
}

static void print_replicas(struct arena *arena, const char *label, struct quorum_replicas replicas)
{
    printf("%-24s[", label);
    EACH(replica, replicas) {
        printf("%s{\"id\": %d", replica == replicas.items ? "" : ", ", replica->id);
        if (!uuid_is_zero(replica->directory_id)) {
            printf(", \"directoryId\": \"%s\"", text_uuid(arena, replica->directory_id));
        }
        if (replica->endpoints.count > 0) {
            printf(", \"endpoints\": [%s]", endpoints_text(arena, replica->endpoints, true));
        }
        putchar('}');
    }
    puts("]");
}

static int64_t lag_of(const struct quorum_replica *leader, const struct quorum_replica *replica)
{
    assert(leader != NULL);
    int64_t lag;
    return __builtin_sub_overflow(leader->log_end_offset, replica->log_end_offset, &lag) ? -1 : lag;
}

static int print_status(struct command *command, const struct quorum_description *quorum)
{
    struct cluster_info cluster;
    if (!admin_describe_cluster(command->client, command->arena, false, &cluster)) {
        return command_client_error(command);
    }
    assert(quorum->leader != NULL && quorum->voters.items != NULL);
    const struct quorum_replica *leader = quorum->leader;
    const struct quorum_replica *last = quorum->voters.items;
    EACH(voter, quorum->voters) {
        last = voter->log_end_offset < last->log_end_offset ? voter : last;
    }
    int64_t lag_ms = last == leader ? 0
                     : leader->last_caught_up_ms >= 0 && last->last_caught_up_ms >= 0
                         ? leader->last_caught_up_ms - last->last_caught_up_ms
                         : -1;
    printf("ClusterId:              %s\n"
           "LeaderId:               %d\n"
           "LeaderEpoch:            %d\n"
           "HighWatermark:          %" PRId64 "\n"
           "MaxFollowerLag:         %" PRId64 "\n"
           "MaxFollowerLagTimeMs:   %" PRId64 "\n",
           cluster.id != NULL ? cluster.id : "null", leader->id, quorum->leader_epoch,
           quorum->high_watermark, lag_of(leader, last), lag_ms);
    print_replicas(command->arena, "CurrentVoters:", quorum->voters);
    print_replicas(command->arena, "CurrentObservers:", quorum->observers);
    return 0;
}

static const char *time_text(const struct command *command, int64_t timestamp)
{
    assert(timestamp >= -1);
    return timestamp >= 0 && options_has(command->options, "human-readable")
               ? text_format(command->arena, "%" PRId64 " ms ago", clock_wall_ms() - timestamp)
               : text_number(command->arena, timestamp);
}

static void add_row(const struct command *command, struct columns *table,
                    const struct quorum_description *quorum, const struct quorum_replica *replica,
                    const char *status)
{
    struct arena *arena = command->arena;
    COLUMNS_ADD(table, text_number(arena, replica->id), text_uuid(arena, replica->directory_id),
                text_number(arena, replica->log_end_offset),
                text_number(arena, lag_of(quorum->leader, replica)),
                time_text(command, replica->last_fetch_ms),
                time_text(command, replica->last_caught_up_ms), status, "");
}

static int print_replication(struct command *command, const struct quorum_description *quorum)
{
    assert(quorum->leader != NULL);
    struct column columns[] = {{"NodeId"},
                               {"DirectoryId"},
                               {"LogEndOffset"},
                               {"Lag"},
                               {"LastFetchTimestamp"},
                               {"LastCaughtUpTimestamp"},
                               {"Status"},
                               {""}};
    struct columns table = COLUMNS_OF(command->arena, columns);
    table.separator = "\t";
    EACH(column, table) {
        *column = (struct column){column->title, text_width(column->title), true};
    }
    add_row(command, &table, quorum, quorum->leader, "Leader");
    EACH(voter, quorum->voters) {
        if (voter != quorum->leader) {
            add_row(command, &table, quorum, voter, "Follower");
        }
    }
    EACH(observer, quorum->observers) {
        add_row(command, &table, quorum, observer, "Observer");
    }
    columns_print(&table);
    return 0;
}

static int describe(struct command *command)
{
    struct quorum_description quorum;
    if (options_count(command->options, "status|replication") != 1) {
        return command_usage_error(command, "One of --status or --replication must be specified "
                                            "with describe sub-command");
    }
    if (!command_connect(command)) {
        return 1;
    }
    if (!admin_describe_quorum(command->client, command->arena, &quorum)) {
        return command_client_error(command);
    }
    return options_has(command->options, "status") ? print_status(command, &quorum)
                                                   : print_replication(command, &quorum);
}

static struct strings list_property(struct command *command, const char *key)
{
    const char *value = props_take(&command->props, key);
    return text_split(command->arena, value != NULL ? value : "", ',');
}

/* This and the next functions read the new controller's configuration. They return an error
 * message, or null. */
static const char *read_directory_id(struct command *command, struct uuid *id)
{
    struct arena *arena = command->arena;
    struct strings paths = list_property(command, "metadata.log.dir");
    paths = paths.count > 0 ? paths : list_property(command, "log.dirs");
    if (paths.count == 0) {
        return "Neither metadata.log.dir nor log.dirs were found." NOT_A_CONTROLLER;
    }
    struct props meta = {0};
    const char *error =
        props_load(arena, text_format(arena, "%s/meta.properties", paths.items[0]), &meta);
    if (error != NULL) {
        return text_format(arena, "Unable to read meta.properties from %s: %s", paths.items[0],
                           error);
    }
    return uuid_parse(view_text(props_take(&meta, "directory.id")), id) == STATUS_OK
               ? NULL
               : text_format(arena, "No directory id found in %s", paths.items[0]);
}

static bool find_listener(struct command *command, const char *key, const char *name,
                          struct quorum_endpoint *endpoint)
{
    struct strings listeners = list_property(command, key);
    const char *prefix = text_format(command->arena, "%s://", name);
    EACH(listener, listeners) {
        if (strncasecmp(*listener, prefix, strlen(prefix)) == 0) {
            endpoint->listener = text_upper(command->arena, name);
            return client_parse_address(command->arena, *listener, &endpoint->address);
        }
    }
    return false;
}

static const char *read_voter(struct command *command, struct quorum_replica *voter)
{
    assert(voter->endpoints.count == 0);
    struct strings ids = list_property(command, "node.id");
    if (ids.count != 1 || !text_to_int32(ids.items[0], &voter->id) || voter->id < 0) {
        return "node.id not found in configuration file." NOT_A_CONTROLLER;
    }
    if (!strings_contain(list_property(command, "process.roles"), "controller")) {
        return "process.roles did not contain 'controller' in configuration file." NOT_A_CONTROLLER;
    }
    struct strings names = list_property(command, "controller.listener.names");
    EACH(name, names) {
        struct quorum_endpoint *endpoint = ARRAY_PUSH(command->arena, voter->endpoints);
        if (!find_listener(command, "advertised.listeners", *name, endpoint) &&
            !find_listener(command, "listeners", *name, endpoint)) {
            return text_format(command->arena,
                               "Cannot find information about controller listener name: %s", *name);
        }
    }
    return names.count > 0 ? read_directory_id(command, &voter->directory_id)
                           : "controller.listener.names was not found." NOT_A_CONTROLLER;
}

static int add_controller(struct command *command)
{
    struct quorum_replica voter = {0};
    bool is_dry_run = options_has(command->options, "dry-run");
    if (!options_has(command->options, "command-config")) {
        return command_usage_error(command, "You must supply the configuration file of the "
                                            "controller you are adding with --command-config.");
    }
    if (!command_load_config(command)) {
        return 1;
    }
    const char *error = read_voter(command, &voter);
    if (error != NULL) {
        return command_error("%s", error);
    }
    assert(voter.endpoints.count > 0);
    EACH(prop, command->props) {
        prop->is_used = true; /* the file is the controller's; its other keys are not mistakes */
    }
    if (!command_start_client(command, "adminclient-1")) {
        return 1;
    }
    if (!is_dry_run && !admin_add_voter(command->client, command->arena, voter.id,
                                        voter.directory_id, voter.endpoints)) {
        return command_client_error(command);
    }
    printf("%s controller %d with directory id %s and endpoints: %s\n",
           is_dry_run ? "DRY RUN of adding" : "Added", voter.id,
           text_uuid(command->arena, voter.directory_id),
           endpoints_text(command->arena, voter.endpoints, false));
    return 0;
}

static int remove_controller(struct command *command)
{
    const struct options *options = command->options;
    bool is_dry_run = options_has(options, "dry-run");
    if (!command_require(command, "controller-id") ||
        !command_require(command, "controller-directory-id") || !command_connect(command)) {
        return 1;
    }
    int32_t id = (int32_t)options_number(options, "controller-id", -1);
    const char *directory = options_value(options, "controller-directory-id");
    struct uuid directory_id;
    if (id < 0) {
        return command_error("Invalid negative --controller-id: %d", id);
    }
    if (uuid_parse(view_text(directory), &directory_id) != STATUS_OK) {
        return command_error("Failed to parse --controller-directory-id: '%s' is not 22 "
                             "characters of base64",
                             directory);
    }
    if (!is_dry_run && !admin_remove_voter(command->client, command->arena, id, directory_id)) {
        return command_client_error(command);
    }
    printf("%s KRaft controller %d with directory id %s\n",
           is_dry_run ? "DRY RUN of removing" : "Removed", id, directory);
    if (!options_has(options, "unregister")) {
        return 0;
    }
    if (!is_dry_run && !admin_unregister_controller(command->client, command->arena, id)) {
        return command_error("Failed to unregister controller %d: %s", id,
                             client_failure(command->client).message);
    }
    printf("%s KRaft controller %d\n", is_dry_run ? "DRY RUN of unregistering" : "Unregistered",
           id);
    return 0;
}

int kafka_metadata_quorum_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"describe", "Show the state of the quorum.", describe},
        {"add-controller", "Add a voter.", add_controller},
        {"remove-controller", "Remove a voter.", remove_controller},
        {0},
    };
    static const struct command_spec spec = {
        "kafka-metadata-quorum", "Describes the metadata quorum and changes its voters.", specs,
        .subcommands = subcommands, .help_succeeds = true};
    return command_main(&spec, count, words);
}
