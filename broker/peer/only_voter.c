/* One line in a file. When it cannot be written the directory is known to this process alone, and
 * the next one believes what it meets first. */
#include "broker/peer/only_voter.h"

#include <assert.h>
#include <stdio.h>

#include "base/log.h"
#include "broker/node.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "storage/log_dir.h"

#define ONLY_VOTER_FILE "voter.directory"

static void path_of(const struct broker *broker, char path[FILE_PATH_MAX])
{
    const char *directory = log_dir_path(broker->log_dir);
    file_path_format(path, "%s/" ONLY_VOTER_FILE, directory);
}

static enum status read_known(const struct broker *broker)
{
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    struct uuid directory = {0};
    path_of(broker, path);
    enum status status = file_read_whole(path, UUID_TEXT_LENGTH, &bytes);
    if (status == STATUS_OK) {
        status = uuid_parse(buffer_view(&bytes), &directory);
    }
    buffer_free(&bytes);
    if (status == STATUS_IO || status == STATUS_NO_FILES) {
        return status;
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_warn("cluster", "Cannot read %s: %s. The directory id of the only voter is unknown "
                 "until it connects.", path, status_text(status));
    }
    broker->only_voter->directory = status == STATUS_OK ? directory : (struct uuid){0};
    return STATUS_OK;
}

static void keep(const struct broker *broker, struct uuid directory)
{
    char path[FILE_PATH_MAX];
    char text[UUID_TEXT_LENGTH + 1];
    path_of(broker, path);
    uuid_text(directory, text);
    enum status status = file_replace(path, view_text(text), true);
    if (status != STATUS_OK) {
        log_warn("cluster", "Cannot write %s: %s. Check the disk.", path, status_text(status));
    }
}

enum status only_voter_open(struct broker *broker)
{
    assert(broker->log_dir != NULL);
    pthread_mutex_init(&broker->only_voter->lock, NULL);
    return read_known(broker);
}

bool only_voter_is_known(struct broker *broker, int32_t node, struct uuid directory)
{
    struct only_voter *known = broker->only_voter;
    if (broker->changes_voters || broker->voter_count != 1 || broker->voters[0].node_id != node ||
        uuid_is_zero(directory)) {
        return true;
    }
    assert(node != broker->node_id);
    pthread_mutex_lock(&known->lock);
    if (uuid_is_zero(known->directory)) {
        known->directory = directory;
        keep(broker, directory);
    }
    bool is_known = uuid_equal(known->directory, directory);
    pthread_mutex_unlock(&known->lock);
    return is_known;
}

enum status only_voter_forget(const struct broker *broker)
{
    char path[FILE_PATH_MAX];
    path_of(broker, path);
    enum status status = file_remove(path);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    return status == STATUS_OK ? file_sync_parent(path) : status;
}
