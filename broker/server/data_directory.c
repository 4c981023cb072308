/* Looks at what is there and changes nothing. The owner of a single directory is checked when it is
 * opened. */
#include "broker/server/data_directory.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "broker/quorum/quorum_file.h"
#include "storage/log_dir.h"

/* The more there is in a directory, the higher. */
enum worth { WORTH_NOTHING, WORTH_FORMATTED, WORTH_VOTERS, WORTH_DATA };

static enum worth worth_of(const char *path)
{
    if (log_dir_has_data(path)) {
        return WORTH_DATA;
    }
    if (!log_dir_is_formatted(path)) {
        return WORTH_NOTHING;
    }
    return quorum_file_exists(path) ? WORTH_VOTERS : WORTH_FORMATTED;
}

enum status data_directory_choose(const struct config *config, const char *cluster_id,
                                  uint32_t *place)
{
    uint32_t count;
    const struct view *paths = config_data_directories(config, &count);
    struct log_dir_identity identity = {0};
    struct log_dir_settings wanted = {
        .node_id = config_int(config, CONFIG_NODE_ID),
        .cluster_id = cluster_id,
    };
    enum worth most = WORTH_NOTHING;
    enum status status = STATUS_OK;
    assert(count > 0);
    *place = 0;
    for (uint32_t i = 0; i < count && count > 1 && status == STATUS_OK; i++) {
        char *path = view_copy_text(paths[i]);
        enum worth worth = worth_of(path);
        wanted.path = path;
        status = log_dir_check(&wanted, &identity);
        if (status == STATUS_OK && worth == WORTH_DATA && most == WORTH_DATA &&
            !view_equal(paths[i], paths[*place])) {
            log_error("storage", "%.*s and %s both have data of this broker. Name only one of them "
                      "in log.dirs.", VIEW_PRINT(paths[*place]), path);
            status = STATUS_INVALID;
        }
        *place = worth > most ? i : *place;
        most = worth > most ? worth : most;
        bool is_told = wanted.cluster_id != NULL && wanted.cluster_id[0] != '\0';
        wanted.cluster_id = is_told ? wanted.cluster_id : identity.cluster_id;
        free(path);
    }
    return status;
}
