/* The devices are folders of the node's one disk. */
#include "tests/sim/cluster/journals.h"

#include <stdio.h>
#include <string.h>

#include "io/file_whole.h"
#include "storage/dirs/journal_link.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/dirs.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_file.h"

enum { MOVE_ONCE_IN = 4, MAX_DIRS = 3, LINE = 200 };

int journals_settings(struct sim_node *node, const char **settings)
{
    static const char *const choices[] = {
        "ottla.journal.dirs=/fast", "ottla.journal.dirs=/faster",
        "ottla.journal.dirs=", "ottla.journal.dirs=/faster,/fast,/fastest"};
    static char lost[LINE];
    if (world.seed % 11 < 7) {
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
static void ruin(const char *folder)
{
    bool is_missing = world_chance(2);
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

bool journals_lose(struct sim_node *node)
{
    char folders[MAX_DIRS][LINE];
    int count = 0;
    size_t length = 0;
    for (int i = 0; i < node->broker->dir_count && count < MAX_DIRS; i++) {
        const struct journal_link *link = node->broker->dirs[i].link;
        char id[UUID_TEXT_LENGTH + 1];
        if (link != NULL && (i == node->broker->dir_count - 1 || world_chance(2))) {
            uuid_text(link->stamp.journal_id, id);
            length +=
                (size_t)snprintf(node->lost_journals + length, sizeof node->lost_journals - length,
                                 "%s%s", count > 0 ? "," : "", id);
            snprintf(folders[count++], LINE, "%s", link->path);
        }
    }
    if (count == 0) {
        return false;
    }
    node_kill(node, world_chance(2));
    node_enter_place(node->id);
    for (int i = 0; i < count; i++) {
        world_say("node %d loses its journal %s", node->id, folders[i]);
        ruin(folders[i]);
    }
    check_losses_disk_lost(node->id);
    node->lost_disk = true;
    node_leave_place(node->id);
    return true;
}
