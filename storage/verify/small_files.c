/* Neither file has a checksum in Kafka's format. */
#include "storage/verify/small_files.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "storage/log_content.h"
#include "storage/log_dir.h"
#include "storage/verify/log_checksums.h"

/* One base64 character has bits of up to two bytes. */
enum { MAX_FILE_BYTES = 64 * 1024 * 1024, BYTES_OF_A_CHARACTER = 2 };

bool small_file_is_unwritten(struct view content)
{
    return content.length == 0 || (content.data[0] == 0 &&
                                   memcmp(content.data, content.data + 1, content.length - 1) == 0);
}

bool topic_id_matches(struct uuid found, struct uuid expected)
{
    int differences = 0;
    for (size_t i = 0; i < UUID_BYTES; i++) {
        differences += found.bytes[i] != expected.bytes[i] ? 1 : 0;
    }
    return differences <= BYTES_OF_A_CHARACTER;
}

/* False if the text has no topic id, as after a crash that tore the file. */
static bool parse_topic_id(const char *text, struct uuid *topic_id)
{
    static const char key[] = "topic_id: ";
    const char *id = strstr(text, key);
    if (id == NULL) {
        return false;
    }
    id += strlen(key);
    struct view value = {(const uint8_t *)id, strcspn(id, "\r\n")};
    return uuid_parse(value, topic_id) == STATUS_OK;
}

/* A torn file, which lacks the first line, has no version to judge. */
static bool is_newer(const char *path, const char *text)
{
    static const char prefix[] = "version: ";
    bool has_version = strncmp(text, prefix, strlen(prefix)) == 0 && text[strlen(prefix)] >= '0' &&
                       text[strlen(prefix)] <= '9';
    return has_version && !log_dir_check_version(path, text, 0);
}

static bool rewrite_metadata(const char *path, struct uuid topic_id)
{
    assert(!uuid_is_zero(topic_id));
    char id[UUID_TEXT_LENGTH + 1];
    char text[64];
    uuid_text(topic_id, id);
    snprintf(text, sizeof text, "version: 0\ntopic_id: %s", id);
    return file_replace(path, view_text(text), true) == STATUS_OK;
}

enum status partition_metadata_check(const struct partition_log *log, const char *directory,
                                     bool *is_present)
{
    assert(*is_present);
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    struct uuid found;
    struct uuid expected = log->identity.topic_id;
    snprintf(path, sizeof path, "%.4000s/partition.metadata", directory);
    enum status status = file_read_whole(path, MAX_FILE_BYTES, &bytes);
    char *text = view_copy_text(buffer_view(&bytes));
    if (status == STATUS_OK && is_newer(path, text)) {
        status = STATUS_UNSUPPORTED;
    } else if (status == STATUS_OK && !parse_topic_id(text, &found)) {
        if (!small_file_is_unwritten(buffer_view(&bytes))) {
            log_warn("log", "%s has no valid topic id.", path);
        }
        *is_present = false;
    } else if (status != STATUS_OK || uuid_equal(found, expected) || uuid_is_zero(expected)) {
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    } else if (topic_id_matches(found, expected)) {
        log_warn("log", "The topic id in %s is corrupt; rewriting it.", path);
        *is_present = rewrite_metadata(path, expected);
    } else {
        log_error("log", "Cannot open %s: it has the id of another topic.", directory);
        status = STATUS_INVALID;
    }
    free(text);
    buffer_free(&bytes);
    return status;
}

static void epochs_path(const char *directory, char path[FILE_PATH_MAX])
{
    snprintf(path, FILE_PATH_MAX, "%.4000s/leader-epoch-checkpoint", directory);
}

enum status leader_epochs_load(struct partition_log *log, const char *directory,
                               const struct log_recovery *given, bool *is_loaded)
{
    assert(log->content->epochs.count == 0);
    char path[FILE_PATH_MAX];
    struct buffer text = {0};
    epochs_path(directory, path);
    enum status status = file_read_whole(path, MAX_FILE_BYTES, &text);
    if (status == STATUS_OK) {
        status = small_file_is_unwritten(buffer_view(&text))
                     ? STATUS_NOT_FOUND
                     : log_epochs_load(&log->content->epochs, buffer_view(&text));
    }
    buffer_free(&text);
    bool matches = log_checksums_match_epochs(log, given); /* also loads has_unordered_epochs */
    if (status == STATUS_OK && !matches) {
        /* A file that was cut at a later log start cannot be verified, and is not corrupt. */
        struct log_epochs *epochs = &log->content->epochs;
        bool is_newer = epochs->count > 0 && epochs->entries[0].start_offset > given->log_start;
        log_epochs_free(epochs);
        status = is_newer ? STATUS_NOT_FOUND : STATUS_CORRUPT;
    }
    if (status == STATUS_UNSUPPORTED) {
        log_error("log",
                  "%s has a version that is not supported; this build reads version 0. Rebuilding "
                  "the leader epochs from the log.",
                  path);
    } else if (status == STATUS_CORRUPT) {
        log_warn("log", "%s is invalid or does not match its checksum; rebuilding it.", path);
        log->shard->stats.index_rebuilds++;
    }
    *is_loaded = status == STATUS_OK;
    return status == STATUS_IO || status == STATUS_NO_FILES ? status : STATUS_OK;
}

void leader_epochs_save(struct partition_log *log, const char *directory)
{
    char path[FILE_PATH_MAX];
    struct buffer text = {0};
    epochs_path(directory, path);
    log_epochs_save(&log->content->epochs, &text);
    log->content->epochs_changed = file_replace(path, buffer_view(&text), true) != STATUS_OK;
    buffer_free(&text);
}
