/* Reads, compares and writes the two files of a link. Stamps are times, so that two histories that
 * began with one snapshot differ too; a clock that goes back only makes them count by one.
 *
 * The log writer replaces the location, and then the identity. So the identity must have the
 * location's stamp or its previous one, and the ring must reach the frame SEQUENCE. */
#include "storage/dirs/journal_link.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/view_split.h"
#include "io/clock.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "io/random.h"
#include "storage/journal/journal.h"
#include "storage/log_dir.h"
#include "storage/verify/sealed_text.h"

enum { TEXT_BYTES = 2 * FILE_PATH_MAX + 256, MAX_FOLDER_BYTES = FILE_PATH_MAX - 64 };

char *journal_link_folder(struct view root, struct uuid directory_id)
{
    char path[FILE_PATH_MAX];
    char id[UUID_TEXT_LENGTH + 1];
    uuid_text(directory_id, id);
    int length = snprintf(path, sizeof path, "%.*s/journal-%s", (int)root.length,
                          (const char *)root.data, id);
    assert(length < MAX_FOLDER_BYTES); /* the configuration and log_dir.h bound the roots */
    return memory_copy_text(path);
}

static bool take_number(struct view *text, int64_t *number)
{
    struct view digits = view_take_field(text, ' ');
    *number = 0;
    for (size_t i = 0; i < digits.length; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9' || *number >= INT64_MAX / 100) {
            return false;
        }
        *number = *number * 10 + (digits.data[i] - '0');
    }
    return digits.length > 0;
}

/* The data directory's path comes last, because it may have a line break. */
static bool parse(struct view text, struct journal_stamp *stamp, struct view paths[2])
{
    int64_t sequence = 0;
    bool is_valid = view_is(view_take_field(&text, '\n'), "version 1");
    struct view line = view_take_field(&text, '\n');
    is_valid = is_valid &&
               uuid_parse(view_take_field(&line, ' '), &stamp->directory_id) == STATUS_OK &&
               uuid_parse(view_take_field(&line, ' '), &stamp->journal_id) == STATUS_OK &&
               take_number(&line, &stamp->time_ms) && take_number(&line, &stamp->previous_ms) &&
               take_number(&line, &sequence);
    stamp->sequence = (uint64_t)sequence;
    paths[0] = view_take_field(&text, '\n');
    paths[1] = text.length > 0 ? view_slice(text, 0, text.length - 1) : VIEW_EMPTY;
    return is_valid && paths[0].length > 0 && paths[0].length < MAX_FOLDER_BYTES;
}

/* `paths` are the journal's and the data directory's, and point into `text`. */
static enum status read_file(const char *folder, const char *name, struct buffer *text,
                             struct journal_stamp *stamp, struct view paths[2])
{
    char path[FILE_PATH_MAX];
    enum status status =
        sealed_text_read_checked(file_path_join(path, folder, name), TEXT_BYTES, text);
    if (status == STATUS_LIMIT ||
        (status == STATUS_OK && !parse(buffer_view(text), stamp, paths))) {
        return STATUS_CORRUPT;
    }
    return status;
}

static enum status write_file(const struct journal_link *link, const char *folder, const char *name,
                              const struct journal_stamp *stamp)
{
    char path[FILE_PATH_MAX];
    char text[TEXT_BYTES];
    char directory_id[UUID_TEXT_LENGTH + 1];
    char journal_id[UUID_TEXT_LENGTH + 1];
    uuid_text(stamp->directory_id, directory_id);
    uuid_text(stamp->journal_id, journal_id);
    snprintf(text, sizeof text, "version 1\n%s %s %" PRId64 " %" PRId64 " %" PRIu64 "\n%s\n%s\n",
             directory_id, journal_id, stamp->time_ms, stamp->previous_ms, stamp->sequence,
             link->path, link->data_path);
    return sealed_text_write(file_path_join(path, folder, name), view_text(text));
}

enum status journal_link_read_identity(const char *folder, struct journal_stamp *stamp)
{
    struct buffer text = {0};
    struct view paths[2];
    enum status status = read_file(folder, JOURNAL_IDENTITY_NAME, &text, stamp, paths);
    buffer_free(&text);
    return status;
}

struct journal_link *journal_link_new(const char *data_path, const char *home, const char *path,
                                      struct uuid directory_id)
{
    struct journal_link *link = memory_new_zero(1, sizeof *link);
    link->stamp = (struct journal_stamp){.directory_id = directory_id, .journal_id = random_uuid()};
    link->data_path = memory_copy_text(data_path);
    link->home = memory_copy_text(home);
    link->path = memory_copy_text(path);
    return link;
}

/* The link stays null if there is no location. */
static enum status read_location(const char *data_path, const char *name,
                                 struct journal_link **link)
{
    char home[FILE_PATH_MAX];
    struct buffer text = {0};
    struct journal_stamp stamp;
    struct view paths[2];
    enum status status = read_file(file_path_join(home, data_path, name), JOURNAL_LOCATION_NAME,
                                   &text, &stamp, paths);
    if (status == STATUS_OK) {
        char *path = view_copy_text(paths[0]);
        char *old_data_path = view_copy_text(paths[1]); /* it may have a new one */
        char old_home[FILE_PATH_MAX];
        bool is_home =
            stamp.time_ms == 0 && view_is(paths[0], file_path_join(old_home, old_data_path, name));
        *link = journal_link_new(data_path, home, is_home ? home : path, stamp.directory_id);
        (*link)->stamp = stamp;
        (*link)->is_orphan = strcmp(old_data_path, data_path) != 0;
        free(old_data_path);
        free(path);
    } else if (status != STATUS_NOT_FOUND) {
        log_error("journal", "Cannot read %s/" JOURNAL_LOCATION_NAME ": %s. %s.", home,
                  status_text(status),
                  status == STATUS_CORRUPT ? "Replace it by a copy of the journal's file identity"
                                           : "Check the disk");
    }
    buffer_free(&text);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Null if the identity is the location's, else what is wrong with the journal. */
static const char *compare(const struct journal_stamp *own, const struct journal_stamp *found)
{
    if (!uuid_equal(found->directory_id, own->directory_id) ||
        !uuid_equal(found->journal_id, own->journal_id)) {
        return "is another journal";
    }
    if (found->time_ms > own->time_ms) {
        return "is newer than the data directory, which must be an older copy";
    }
    bool matches = found->time_ms == own->time_ms || found->time_ms == own->previous_ms;
    return matches || found->time_ms == 0 ? NULL : "is older than the data directory";
}

/* The first finding other than a missing folder is the one to report. But a folder that could not
 * be read for lack of file descriptors may have the journal. */
struct search {
    enum status status;
    const char *problem;
    char *path;
};

/* Takes `path`. Returns whether it has the journal. */
static bool look_in(struct journal_link *link, char *path, struct search *search)
{
    struct journal_stamp found;
    enum status status = journal_link_read_identity(path, &found);
    const char *problem = status == STATUS_OK ? compare(&link->stamp, &found) : "is unreadable";
    if (problem == NULL) {
        free(link->path);
        link->path = path;
        link->identity_ms = found.time_ms;
    } else if (status != STATUS_NOT_FOUND && (search->path == NULL || status == STATUS_NO_FILES)) {
        free(search->path);
        *search = (struct search){status == STATUS_OK ? STATUS_CORRUPT : status, problem, path};
    } else {
        free(path);
    }
    return problem == NULL;
}

static enum status find(struct journal_link *link, const struct view *roots, uint32_t root_count)
{
    struct search search = {STATUS_CORRUPT, "is missing", NULL};
    bool is_found = false;
    for (uint32_t i = 0; i <= root_count && !is_found; i++) {
        struct view root = i < root_count ? roots[i] : view_text(link->data_path);
        is_found = look_in(link, journal_link_folder(root, link->stamp.directory_id), &search);
    }
    link->is_orphan = link->is_orphan && !is_found;
    is_found = is_found || look_in(link, memory_copy_text(link->path), &search);
    if (!is_found) {
        log_error("journal", "Cannot use the journal of %s: %s %s.", link->data_path,
                  search.path != NULL ? search.path : link->path, search.problem);
    }
    free(search.path);
    return is_found ? STATUS_OK : search.status;
}

enum status journal_link_lock(struct journal_link *link)
{
    char path[FILE_PATH_MAX];
    assert(link->lock == NULL);
    enum status status = file_lock(file_path_join(path, link->path, ".lock"), &link->lock);
    if (status == STATUS_BUSY) {
        log_error("journal", "%s is in use by another broker. Stop that broker.", link->path);
    }
    return status;
}

enum status journal_link_open(const char *data_path, const struct view *roots, uint32_t root_count,
                              struct journal_link **link)
{
    struct log_dir_identity identity = {0};
    *link = NULL;
    enum status status = read_location(data_path, LOG_DIR_JOURNAL_NAME, link);
    if (status == STATUS_OK && *link == NULL) {
        status = read_location(data_path, LOG_DIR_SECONDARY_JOURNAL_NAME, link);
    }
    if (*link == NULL || strcmp((*link)->path, (*link)->home) == 0) {
        return status;
    }
    status = log_dir_read(data_path, &identity);
    if (status == STATUS_OK && !uuid_equal(identity.directory_id, (*link)->stamp.directory_id)) {
        log_error("journal", "%s/" JOURNAL_LOCATION_NAME " belongs to another directory.id.",
                  (*link)->home);
        status = STATUS_CORRUPT;
    }
    status = status == STATUS_OK ? find(*link, roots, root_count) : status;
    return status == STATUS_OK ? journal_link_lock(*link) : status;
}

enum status journal_link_release(struct journal_link *link)
{
    struct journal_stamp released = link->stamp;
    released.time_ms = 0;
    link->identity_ms = 0;
    return write_file(link, link->path, JOURNAL_IDENTITY_NAME, &released);
}

enum status journal_link_commit(struct journal_link *link)
{
    uint64_t began_ns = clock_monotonic_ns();
    enum status status = write_file(link, link->home, JOURNAL_LOCATION_NAME, &link->stamp);
    uint64_t took_ns = clock_monotonic_ns() - began_ns;
    if (status == STATUS_OK && (link->fastest_write_ns == 0 || took_ns < link->fastest_write_ns)) {
        link->fastest_write_ns = took_ns;
    }
    return status;
}

enum status journal_link_advance(struct journal_link *link, uint64_t sequence)
{
    struct journal_stamp *stamp = &link->stamp;
    int64_t now_ms = clock_wall_ms();
    assert(link->lock != NULL && sequence >= stamp->sequence);
    stamp->time_ms = now_ms > stamp->time_ms ? now_ms : stamp->time_ms + 1;
    stamp->previous_ms = link->identity_ms;
    stamp->sequence = sequence;
    enum status status = journal_link_commit(link);
    if (status == STATUS_OK) {
        status = write_file(link, link->path, JOURNAL_IDENTITY_NAME, stamp);
    }
    link->identity_ms = status == STATUS_OK ? stamp->time_ms : link->identity_ms;
    return status;
}

void journal_link_free(struct journal_link *link)
{
    if (link != NULL) {
        file_unref(link->lock);
        free(link->data_path);
        free(link->home);
        free(link->path);
        free(link);
    }
}
