/* A janitor process removes a temporary directory when the last holder of its pipe is gone. It has
 * its own session, so it outlives a SIGKILL to the supervisor or to the whole process group. */
#include "cli/dev/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/command/command.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "io/random.h"
#include "io/unsynced.h"

void dev_keep_descriptors(int *descriptors, int count)
{
    for (int i = 0; i < count; i++) {
        descriptors[i] = fcntl(descriptors[i], F_DUPFD, count);
    }
    for (int i = 0; i < count; i++) {
        if (dup2(descriptors[i], i) < 0) {
            close(i);
        }
    }
    closefrom(count);
}

static bool start_janitor(struct dev_cluster *cluster)
{
    int ends[2];
    char byte;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return false;
    }
    cluster->janitor = fork();
    if (cluster->janitor == 0) { /* the signals that stop the supervisor stay blocked */
        setsid();
        dev_keep_descriptors(ends, 1);
        while (read(0, &byte, 1) < 0 && errno == EINTR) {
        }
        _exit(file_remove_tree(cluster->directory) != STATUS_OK);
    }
    close(ends[0]);
    cluster->janitor_fd = ends[1];
    return cluster->janitor > 0;
}

static bool open_temporary(struct dev_cluster *cluster)
{
    const char *parent = getenv("TMPDIR");
    parent = parent != NULL && parent[0] != '\0' ? parent : "/tmp";
    cluster->directory = mkdtemp(
        text_mutable(cluster->arena, text_format(cluster->arena, "%s/ottla-dev-XXXXXX", parent)));
    if (cluster->directory == NULL) {
        return command_error("Cannot create a directory in %s: %s. Set TMPDIR, or use --data.",
                             parent, strerror(errno)) == 0;
    }
    cluster->is_temporary = true;
    file_skip_syncs();
    return start_janitor(cluster) ||
           command_error("Cannot start a process: %s.", strerror(errno)) == 0;
}

/* A file records what must stay the same at each start. */
static bool open_kept(struct dev_cluster *cluster, const char *directory)
{
    struct arena *arena = cluster->arena;
    const char *path = text_format(arena, "%s/dev.properties", directory);
    const char *count = text_number(arena, cluster->node_count);
    const char *first = text_number(arena, cluster->first_id);
    struct props stored = {0};
    bool exists = false;
    cluster->directory = directory;
    enum status status = directory[0] != '\0' ? file_make_path(directory) : STATUS_INVALID;
    status = status == STATUS_OK ? file_exists(path, &exists) : status;
    if (status == STATUS_OK && !exists) {
        status =
            file_replace(path,
                         view_text(text_format(arena, "cluster.id=%s\nbrokers=%s\nfirst.id=%s\n",
                                               cluster->id, count, first)),
                         true);
    }
    const char *error =
        status == STATUS_OK ? props_load(arena, path, &stored) : status_text(status);
    const char *brokers = props_take(&stored, "brokers");
    cluster->id = props_take(&stored, "cluster.id");
    if (error != NULL || brokers == NULL || cluster->id == NULL) {
        return command_error("Cannot use %s: %s.", path,
                             error != NULL ? error : "it is incomplete") == 0;
    }
    const char *first_id = props_take(&stored, "first.id");
    first_id = first_id != NULL ? first_id : "1";
    if (strcmp(first_id, first) != 0) {
        return command_error("%s has other node ids. Use --first-id %s, or another directory.",
                             directory, first_id) == 0;
    }
    return strcmp(brokers, count) == 0 ||
           command_error(
               "%s has a cluster of another size. Use --brokers %s, or another directory.",
               directory, brokers) == 0;
}

bool dev_directory_open(struct dev_cluster *cluster, const char *path)
{
    cluster->id = text_uuid(cluster->arena, random_uuid());
    cluster->janitor_fd = -1;
    if (!(path != NULL ? open_kept(cluster, path) : open_temporary(cluster))) {
        return false;
    }
    return strchr(cluster->directory, ',') == NULL ||
           command_error("A data directory cannot have a comma in its path: %s",
                         cluster->directory) == 0;
}

void dev_directory_close(struct dev_cluster *cluster)
{
    if (!cluster->is_temporary) {
        return;
    }
    if (file_remove_tree(cluster->directory) != STATUS_OK) {
        command_error("Cannot remove %s.", cluster->directory);
    }
    close(cluster->janitor_fd);
    if (cluster->janitor > 0) {
        waitpid(cluster->janitor, NULL, 0);
    }
}
