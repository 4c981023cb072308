/* The devices are folders of the node's one disk. */
#include "tests/sim/cluster/journals.h"

#include <stdio.h>
#include <string.h>

#include "broker/replica/core/shard_replicas.h"
#include "io/file_whole.h"
#include "storage/dirs/journal_link.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/dirs.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_file.h"

enum { MOVE_ONCE_IN = 4, MAX_DIRS = 3, LINE = 200, START_OPERATIONS = 160, RESTART_MS = 200 };

static bool are_used(void)
{
    return chosen(CHOICE_JOURNAL_DEVICES);
}

int journals_settings(struct sim_node *node, const char **settings)
{
    static const char *const choices[] = {
        "ottla.journal.dirs=/fast", "ottla.journal.dirs=/faster",
        "ottla.journal.dirs=", "ottla.journal.dirs=/faster,/fast,/fastest"};
    static char lost[LINE];
    if (!are_used()) {
        return 0;
    }
    if (node->life > 1 && world_chance(MOVE_ONCE_IN)) {
        node->journal_choice = (unsigned)world_random(dirs_are_several() ? 4 : 3);
    }
    snprintf(lost, sizeof lost, "ottla.journal.lost.ids=%s", node->lost_journals);
    settings[0] = choices[node->journal_choice];
    settings[1] = lost;
    return JOURNALS_SETTINGS;
}

/* The folder is gone, or has its identity and no frames. */
static void ruin(const char *folder, bool is_missing)
{
    const char *path;
    for (size_t i = 0; (path = sim_disk_file_name(i)) != NULL; i++) {
        if (strncmp(path, folder, strlen(folder)) == 0 && path[strlen(folder)] == '/' &&
            (is_missing || strstr(path, ".journal") != NULL)) {
            char name[FILE_PATH_MAX];
            snprintf(name, sizeof name, "%s", path);
            i -= sim_disk_lose_file(name) ? 1 : 0;
        }
    }
}

/* Without a checkpoint, an empty journal looks like that of a new directory. */
static bool has_checkpoint(const struct broker *broker, int dir, bool needs_topic)
{
    bool has = false;
    for (int i = 0; i < broker->shard_count; i++) {
        const struct group *group = broker->shards[i].replicas->groups;
        for (; group != NULL; group = group->by_id.next) {
            has = has || (group->dir->data->index == dir && group->checkpoint.marked_index > 0 &&
                          (group->topic != NULL || !needs_topic));
        }
    }
    return has;
}

bool journals_lose(struct sim_node *node, bool of_metadata)
{
    const struct broker *broker = node->broker;
    char folders[MAX_DIRS][LINE];
    bool is_missing[MAX_DIRS];
    int dirs[MAX_DIRS];
    int count = 0;
    size_t length = 0;
    for (int i = 0; i < broker->dir_count && i < MAX_DIRS && are_used(); i++) {
        const struct data_dir *dir = &broker->dirs[i];
        bool is_chosen = i == (of_metadata ? METADATA_DIR : broker->dir_count - 1);
        bool is_known = has_checkpoint(broker, i, false);
        char id[UUID_TEXT_LENGTH + 1];
        if (!(is_chosen || world_chance(2)) || (dir->link == NULL && !is_known)) {
            if (is_chosen && of_metadata) {
                return false;
            }
            continue;
        }
        if (dir->link != NULL) {
            uuid_text(dir->link->stamp.journal_id, id);
            length +=
                (size_t)snprintf(node->lost_journals + length, sizeof node->lost_journals - length,
                                 "%s%s", length > 0 ? "," : "", id);
        }
        is_missing[count] = dir->link != NULL && world_chance(2);
        /* An incomplete directory without topics is still new, and recovers as such. */
        bool is_noticed = has_checkpoint(broker, i, log_dir_is_incomplete(dir->log_dir));
        node->lost_dirs[i] = is_noticed || is_missing[count] ? dir->id : (struct uuid){0};
        dirs[count] = i;
        snprintf(folders[count++], LINE, "%s", dir->journal_path);
    }
    if (count == 0) {
        return false;
    }
    node_kill(node, world_chance(2));
    node_enter_place(node->id);
    for (int i = 0; i < count; i++) {
        world_say("node %d loses its journal %s", node->id, folders[i]);
        ruin(folders[i], is_missing[i]);
        copies_destroy(node, dirs[i], DESTROYED_JOURNAL);
        node->lost_metadata |= dirs[i] == METADATA_DIR;
    }
    check_losses_disk_lost(node->id);
    node->lost_disk = true;
    node->torn_starts = (unsigned)world_random(4);
    node_leave_place(node->id);
    return true;
}

static void start_again(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life == life && node->broker == NULL && !node->is_away) {
        node_start(node);
    }
}

static void end_torn_start(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life == life && node->broker != NULL) {
        node_kill(node, world_chance(2));
        world_after((uint64_t)RESTART_MS * MS_NS, start_again, node, node->life);
    }
}

void journals_tear_start(struct sim_node *node)
{
    if (node->torn_starts > 0) {
        node->torn_starts--;
        node->torn = end_torn_start;
        sim_disk_crash_after((int64_t)world_random(START_OPERATIONS));
    }
}

void journals_check_open(const struct group *group)
{
    const struct sim_node *node = node_current();
    const struct data_dir *dir = group->dir->data;
    bool is_lost = dir->index < MAX_DIRS && uuid_equal(node->lost_dirs[dir->index], dir->id);
    world_require(!is_lost || dir->has_lost_journal,
                  "node %d has forgotten that %s has lost its journal", node->id, dir->path);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
enum status __real_journal_loss_clear(const struct log_dir *log_dir);
enum status __wrap_journal_loss_clear(const struct log_dir *log_dir);

enum status __wrap_journal_loss_clear(const struct log_dir *log_dir)
{
    struct sim_node *node = node_current();
    for (int i = 0; i < node->broker->shard_count; i++) {
        world_require(node->broker->shards[i].replicas->has_image,
                      "node %d removes the mark of a lost journal before its replicas are open",
                      node->id);
    }
    for (int i = 0; i < MAX_DIRS; i++) {
        if (uuid_equal(node->lost_dirs[i], log_dir_identity(log_dir)->directory_id)) {
            node->lost_dirs[i] = (struct uuid){0};
        }
    }
    return __real_journal_loss_clear(log_dir);
}
/* NOLINTEND(bugprone-reserved-identifier) */
