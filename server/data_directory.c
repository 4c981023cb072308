/* Looks at what is there and changes nothing. The owner of a single directory is checked when it is
 * opened. */
#include "server/data_directory.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "broker/data_dir.h"
#include "broker/quorum/quorum_file.h"
#include "io/file_whole.h"
#include "storage/dirs/dir_table.h"
#include "storage/log_dir.h"

/* The more there is in a directory, the higher. */
enum worth { WORTH_NOTHING, WORTH_FORMATTED, WORTH_VOTERS, WORTH_DATA };

static enum status worth_of(const char *path, enum worth *worth)
{
    struct log_dir_state state;
    bool has_voters = false;
    enum status status = log_dir_inspect(path, &state);
    if (status == STATUS_OK && state.is_formatted && !state.has_data) {
        status = quorum_file_exists(path, &has_voters);
    }
    *worth = state.has_data       ? WORTH_DATA
             : has_voters         ? WORTH_VOTERS
             : state.is_formatted ? WORTH_FORMATTED
                                  : WORTH_NOTHING;
    return status;
}

/* Without its metadata directory, all data in a secondary directory would look stray. */
static enum status check_owner(const char *path, struct uuid owner, const char *chosen)
{
    struct log_dir_identity identity = {0};
    bool has_table = false;
    enum status status = log_dir_read(chosen, &identity);
    status = status == STATUS_OK ? file_exists_in(chosen, DIR_TABLE_NAME, &has_table) : status;
    if (status == STATUS_OK && (!uuid_equal(owner, identity.directory_id) || !has_table)) {
        char id[UUID_TEXT_LENGTH + 1];
        uuid_text(owner, id);
        log_error("storage", "%s belongs with the metadata directory %s, which is not in log.dirs "
                  "or has lost its file " DIR_TABLE_NAME ". Mount and list that directory. If it "
                  "is lost and other nodes have replicas, empty all data directories of this node.",
                  path, id);
        return STATUS_INVALID;
    }
    return status;
}

/* Once the node has data, a secondary directory that cannot be read is only offline. */
static enum status check_other(const struct log_dir_settings *wanted, const char *chosen)
{
    struct log_dir_identity identity;
    struct uuid owner;
    enum status status = log_dir_read_owner(wanted->path, &owner);
    if (status == STATUS_OK) {
        return check_owner(wanted->path, owner, chosen);
    }
    status = status == STATUS_NOT_FOUND ? log_dir_check(wanted, &identity) : status;
    struct log_dir_state state;
    enum status inspected = log_dir_inspect(wanted->path, &state);
    status = status == STATUS_OK ? inspected : status;
    if (status != STATUS_INVALID && state.has_data) {
        log_error("storage", "%s and %s both have data of this broker, each with a metadata log. "
                  "Name only one of them in log.dirs.", chosen, wanted->path);
        return STATUS_INVALID;
    }
    if (status == STATUS_OK || status == STATUS_INVALID) {
        return status;
    }
    log_error("storage", "Cannot read the identity of %s: %s. Check the disk.", wanted->path,
              status_text(status));
    inspected = log_dir_inspect(chosen, &state);
    return inspected == STATUS_OK && state.has_data ? STATUS_OK : status;
}

static enum status check_all(const struct config *config, const char *cluster_id,
                             const char *chosen)
{
    uint32_t count;
    const struct view *paths = config_data_directories(config, &count);
    struct log_dir_identity identity = {0};
    struct log_dir_settings wanted = {
        .path = chosen, .node_id = config_int(config, CONFIG_NODE_ID), .cluster_id = cluster_id};
    struct uuid owner = {0};
    enum status status = count > 1 ? log_dir_check(&wanted, &identity) : STATUS_OK;
    status = status == STATUS_OK ? log_dir_read_owner(chosen, &owner) : status;
    if (status == STATUS_OK || status == STATUS_CORRUPT) {
        status = check_owner(chosen, owner, chosen);
    }
    status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    wanted.cluster_id = identity.cluster_id[0] != '\0' ? identity.cluster_id : cluster_id;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        char *path = view_copy_text(paths[i]);
        wanted.path = path;
        status = view_is(paths[i], chosen) ? STATUS_OK : check_other(&wanted, chosen);
        free(path);
    }
    return status;
}

enum status data_directory_choose(const struct config *config, const char *cluster_id,
                                  uint32_t *place)
{
    uint32_t count;
    const struct view *paths = config_data_directories(config, &count);
    enum worth most = WORTH_NOTHING;
    enum status failure = STATUS_OK;
    assert(count > 0);
    *place = 0;
    if (count > DATA_DIRS_MAX) {
        log_error("config", "log.dirs names %u directories; the max is %d.", count, DATA_DIRS_MAX);
        return STATUS_INVALID;
    }
    for (uint32_t i = 0; i < count && count > 1; i++) {
        char *path = view_copy_text(paths[i]);
        enum worth worth;
        enum status status = worth_of(path, &worth);
        failure = status != STATUS_OK ? status : failure;
        *place = worth > most ? i : *place;
        most = worth > most ? worth : most;
        free(path);
    }
    if (failure != STATUS_OK && most != WORTH_DATA) {
        return failure; /* the unreadable directory may have the metadata log */
    }
    char *chosen = view_copy_text(paths[*place]);
    enum status status = check_all(config, cluster_id, chosen);
    free(chosen);
    return status;
}
