/* Reads and writes the owner of a partition's directory. */
#include "storage/dirs/partition_dir.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "io/file.h"
#include "io/file_whole.h"
#include "storage/log_dir.h"
#include "storage/verify/small_files.h"

struct search {
    const char *name;
    bool is_found;
};

static bool visit_name(void *context, const char *name, bool is_directory)
{
    struct search *search = context;
    (void)is_directory;
    search->is_found = strcmp(name, search->name) == 0;
    return !search->is_found;
}

enum status partition_dir_has_exact_name(const char *path, bool *has_name)
{
    char parent[FILE_PATH_MAX];
    const char *slash = strrchr(path, '/');
    assert(slash != NULL);
    struct search search = {.name = slash + 1};
    file_path_format(parent, "%.*s", (int)(slash - path), path);
    enum status status = file_list(parent, visit_name, &search);
    *has_name = search.is_found;
    return status;
}

/* With FUSE, each spelling of a path has its own cached pages, which may be those of a file that
 * was replaced under another spelling. */
static enum status read_topic_id(const char *path, struct uuid *topic_id)
{
    char file[FILE_PATH_MAX];
    bool ignores_case;
    enum status status = file_exists_in(path, "PARTITION.METADATA", &ignores_case);
    if (status == STATUS_OK && ignores_case) {
        file_path_format(file, "%s/partition.metadata", path);
        status = file_evict(file);
    }
    return status == STATUS_OK ? log_dir_topic_id(path, topic_id) : status;
}

enum status partition_dir_owner(const char *path, struct uuid topic_id,
                                enum partition_dir_owner *owner)
{
    struct uuid found;
    bool exists = true;
    bool is_own = false;
    enum status status = read_topic_id(path, &found);
    if (status == STATUS_OK && !uuid_is_zero(found)) {
        is_own = topic_id_matches(found, topic_id);
    } else {
        status = file_exists(path, &exists);
        if (status == STATUS_OK && exists) {
            status = partition_dir_has_exact_name(path, &is_own);
        }
    }
    *owner = is_own ? PARTITION_DIR_OWN : PARTITION_DIR_FOREIGN;
    if (status == STATUS_OK && !exists) {
        *owner = PARTITION_DIR_ABSENT;
    }
    return status;
}

enum status partition_dir_create(const char *path, struct uuid topic_id, bool is_durable)
{
    char file[FILE_PATH_MAX];
    char id[UUID_TEXT_LENGTH + 1];
    char text[96];
    enum status status = file_make_directory(path);
    if (status != STATUS_OK) {
        return status;
    }
    uuid_text(topic_id, id);
    file_path_format(file, "%s/partition.metadata", path);
    snprintf(text, sizeof text, "version: 0\ntopic_id: %s", id);
    return file_replace(file, view_text(text), is_durable);
}
