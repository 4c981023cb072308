/* First all directories are looked at, then those that need it are made. The lock of a directory is
 * held only while it is made; a broker that runs in one makes its formatting fail. */
#include "cli/format.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/config/config.h"
#include "broker/config/listeners.h"
#include "broker/security/credentials.h"
#include "server/data_directory.h"
#include "server/unmounted.h"
#include "cli/takeover/takeover.h"
#include "cli/format_scram.h"
#include "cli/format_voters.h"
#include "broker/quorum/history.h"
#include "broker/quorum/quorum_file.h"
#include "io/random.h"
#include "storage/log_dir.h"

enum { ARENA_BYTES = 1024 * 1024 };

/* What is formatted. */
struct format {
    const struct config *config;
    const struct format_settings *settings;
    struct quorum_list voters;   /* that the node begins with; none: it will know them otherwise */
    struct record_list users;    /* SCRAM credentials */
};

/* One of log.dirs. */
struct place {
    char *path;
    bool is_used;                /* it is the metadata directory */
    bool is_formatted;           /* before this command */
    bool has_voters;
    bool is_changed;
};

static int refuse(const char *path)
{
    fprintf(stderr, "ottla: log directory %s is already formatted. Use --ignore-formatted to "
            "ignore this directory and format the others.\n", path);
    return 1;
}

/* The node's own entry among the voters; null: it is none, or they are not told. */
static const struct quorum_voter *own_entry(const struct format *format)
{
    return quorum_voter_find(format->voters.voters, format->voters.count,
                             config_int(format->config, CONFIG_NODE_ID));
}

/* Whether the directory is there, and is to be that of a cluster's first node from now on. */
static bool becomes_first(const struct format *format, const struct place *place)
{
    return format->settings->voters == FORMAT_VOTERS_SELF && format->voters.count > 0 &&
           place->is_used && place->is_formatted && !place->has_voters;
}

/* A lone broker's directory keeps what it has, and nobody else has more of it. */
static enum status make_first(const struct format *format, struct log_dir *dir)
{
    const char *path = log_dir_path(dir);
    enum history history;
    enum status status = history_of(dir, &history);
    if (status != STATUS_OK) {
        return status;
    }
    if (history == HISTORY_MEMBER) {
        fprintf(stderr, "ottla: %s has the data of a member of a cluster, so it cannot become the "
                "first node of a new cluster. Use an empty directory.\n", path);
        return STATUS_INVALID;
    }
    if (history == HISTORY_UNTOLD) {
        fprintf(stderr, "ottla: the broker of %s was killed soon after its first start. Start it "
                "once more with its old properties, stop it, and format again.\n", path);
        return STATUS_INVALID;
    }
    status = log_dir_complete(dir);
    status = status == STATUS_OK ? quorum_file_write(path, format->voters, format->voters) : status;
    if (status == STATUS_OK) {
        printf("%s keeps its data; its node is the first node of cluster %s.\n", path,
               log_dir_identity(dir)->cluster_id);
    }
    return status;
}

static enum status add_users(const struct format *format, const char *path, bool is_new)
{
    assert(format->users.count > 0);
    if (!is_new) {
        printf("%s was formatted before, so --add-scram has no effect.\n", path);
        return STATUS_OK;
    }
    enum status status = credentials_file_write(path, &format->users);
    if (status != STATUS_OK) {
        fprintf(stderr, "ottla: cannot write the users of --add-scram to %s: %s. Remove the "
                "directory and format it again.\n", path, status_text(status));
    }
    return status;
}

/* Makes it, or checks that one that is there belongs to this node and cluster. */
static enum status make(const struct format *format, struct place *place)
{
    bool is_first = becomes_first(format, place);
    const struct quorum_voter *self = own_entry(format);
    bool begins_alone = self != NULL && format->voters.count == 1 && place->is_used;
    struct log_dir_settings wanted = {
        .path = place->path,
        .node_id = config_int(format->config, CONFIG_NODE_ID),
        .cluster_id = format->settings->cluster_id,
        .has_peers = is_first || !begins_alone, /* or so it may be */
    };
    struct log_dir *dir;
    if (self != NULL && place->is_used) {
        wanted.directory_id = self->directory_id;
    }
    enum status status = log_dir_open(&wanted, &dir);
    if (status != STATUS_OK) {
        return status;
    }
    place->is_changed = is_first || log_dir_is_new(dir);
    if (is_first) {
        status = make_first(format, dir);
    } else if (place->is_changed) {
        printf("Formatting %s directory %s with cluster id %s.\n",
               place->is_used ? "metadata" : "data", place->path, format->settings->cluster_id);
        status = format->voters.count > 0 && place->is_used
                     ? quorum_file_write(place->path, format->voters, format->voters)
                     : STATUS_OK;
    }
    if (status == STATUS_OK && place->is_used && format->users.count > 0) {
        status = add_users(format, place->path, log_dir_is_new(dir));
    }
    log_dir_close(dir);
    return status;
}

static bool check_all(const struct format *format, const struct place *places, uint32_t count)
{
    bool is_free = true;
    assert(places != NULL);
    for (uint32_t i = 0; i < count && is_free; i++) {
        is_free = !places[i].is_formatted || becomes_first(format, &places[i]) ||
                  refuse(places[i].path) == 0;
    }
    return is_free;
}

static bool make_all(const struct format *format, struct place *places, uint32_t count)
{
    enum status status = STATUS_OK;
    bool any = false;
    assert(count > 0);
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        status = make(format, &places[i]);
        any = any || places[i].is_changed;
    }
    if (status == STATUS_OK && !any) {
        puts("All of the log directories are already formatted.");
    }
    return status == STATUS_OK;
}

static bool inspect_all(struct place *places, uint32_t count)
{
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct log_dir_state state;
        status = log_dir_inspect(places[i].path, &state);
        places[i].is_formatted = state.is_formatted;
        if (status == STATUS_OK) {
            status = quorum_file_exists(places[i].path, &places[i].has_voters);
        }
    }
    return status == STATUS_OK;
}

static bool format_directories(const struct format *format)
{
    uint32_t count;
    uint32_t used;
    const struct view *paths = config_data_directories(format->config, &count);
    bool is_pending;
    if (!unmounted_check_all(format->config) ||
        takeover_is_pending(format->config, &is_pending) != STATUS_OK) {
        return false;
    }
    if (is_pending) {
        fputs("The log directories are already formatted, by Kafka; the broker takes them over "
              "when it starts.\n", format->settings->ignore_formatted ? stdout : stderr);
        return format->settings->ignore_formatted;
    }
    if (data_directory_choose(format->config, format->settings->cluster_id, &used) != STATUS_OK) {
        return false;
    }
    struct place *places = memory_new_zero(count, sizeof *places);
    assert(used < count);
    for (uint32_t i = 0; i < count; i++) {
        places[i] = (struct place){.path = view_copy_text(paths[i]), .is_used = i == used};
    }
    bool is_done = inspect_all(places, count) &&
                   (format->settings->ignore_formatted || check_all(format, places, count)) &&
                   make_all(format, places, count);
    for (uint32_t i = 0; i < count; i++) {
        free(places[i].path);
    }
    free(places);
    return is_done;
}

static bool parse_users(struct format *format)
{
    struct security_failure failure;
    for (int i = 0; i < format->settings->user_count; i++) {
        if (!format_scram_parse(view_text(format->settings->users[i]), &format->users, &failure)) {
            fprintf(stderr, "ottla: --add-scram number %d: %s. Nothing was formatted.\n", i + 1,
                    failure.text);
            return false;
        }
    }
    return true;
}

int format_run(const struct config *config, const struct format_settings *settings)
{
    struct format format = {.config = config, .settings = settings};
    struct arena arena;
    assert(settings->cluster_id != NULL && settings->cluster_id[0] != '\0');
    arena_init(&arena, ARENA_BYTES);
    bool is_done = format_check_features(config, settings) && parse_users(&format) &&
                   format_find_voters(config, settings, &arena, &format.voters) &&
                   format_directories(&format);
    record_list_free(&format.users);
    arena_free(&arena);
    return is_done ? 0 : 1;
}

int format_random_uuid(void)
{
    char text[UUID_TEXT_LENGTH + 1];
    uuid_text(random_uuid(), text);
    puts(text);
    return 0;
}
