/* Keeps a copy of one file's stored image, and puts it back. */
#include "tests/sim/cluster/corruption/older_files.h"

#include <stdio.h>
#include <string.h>

#include "storage/checkpoint_store.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/faults.h"
#include "tests/sim/cluster/losses/limits.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"

enum { MAX_WAIT_MS = 3000, TRIES = 5 };

static struct {
    struct sim_node *node; /* null: no file is remembered */
    char path[FILE_PATH_MAX];
    uint64_t directory; /* the number of its inode: a later topic may have the same path */
    struct sim_image image;
} older;

void older_files_end(void)
{
    sim_image_free(&older.image);
    older.node = NULL;
}

static bool has_changed(void)
{
    const struct sim_inode *inode = sim_tree_find(&sim_disk->seen, older.path);
    if (inode == NULL || sim_parent_of(older.path)->number != older.directory) {
        return false;
    }
    bool differs = inode->stored.size != older.image.size;
    for (size_t page = 0; !differs && page * SIM_PAGE_BYTES < older.image.size; page++) {
        differs = sim_image_differs(&older.image, &inode->stored, page);
    }
    return differs;
}

static void replace(struct sim_node *node)
{
    sim_disk_use(node->disk);
    struct sim_inode *inode = sim_tree_find(&sim_disk->seen, older.path);
    if (has_changed() && sim_inode_resize(inode, older.image.size)) {
        world_say("node %d: an older version of %s returns", node->id, older.path);
        sim_image_copy(&inode->seen, &older.image);
        sim_image_copy(&inode->stored, &older.image);
        node->has_had_flips = true; /* a log may be corrupt now */
        if (node_is_checkpoint(older.path)) {
            node_lose_checkpoint(node, older.path);
        } else {
            node->lost_disk = node->needs_repair = true;
        }
    }
    sim_disk_use(NULL);
}

static bool is_allowed(struct sim_node *node)
{
    if (!node_is_checkpoint(older.path)) {
        return limits_allow_corruption() && limits_have_three_copies();
    }
    if (strstr(older.path, CHECKPOINT_STORE_NAME) != NULL) {
        return limits_allow_lost_checkpoint();
    }
    /* With a journal device the metadata log then counts as corrupt, and needs a leader. */
    return limits_allow_lost_metadata(node) &&
           !(cluster.changes_voters && chosen(CHOICE_JOURNAL_DEVICES));
}

static void put_back(void *context, uint64_t tries)
{
    struct sim_node *node = context;
    sim_disk_use(node->disk);
    bool is_due = node->broker != NULL && !node->bad_disk && has_changed();
    sim_disk_use(NULL);
    if (is_due && faults_are_active() && is_allowed(node)) {
        faults_restart(node);
        replace(node);
    } else if (tries < TRIES) {
        world_after(world_random(MAX_WAIT_MS) * MS_NS, put_back, node, tries + 1);
        return;
    }
    older_files_end();
}

static bool is_candidate(const char *path, bool wants_checkpoint)
{
    const char *name = strrchr(path, '/') + 1;
    if (wants_checkpoint) {
        return node_is_checkpoint(path);
    }
    return strstr(name, ".journal") == NULL && !node_needs_at_start(path);
}

void older_files_inject(struct sim_node *node)
{
    const char *path;
    bool wants_checkpoint = world_chance(2) || !limits_have_three_copies();
    uint64_t count = 0;
    if (older.node != NULL) {
        return;
    }
    sim_disk_use(node->disk);
    for (size_t i = 0; (path = sim_disk_file_name(i)) != NULL; i++) {
        if (is_candidate(path, wants_checkpoint) && world_chance(++count)) {
            snprintf(older.path, sizeof older.path, "%s", path);
        }
    }
    if (count > 0) {
        older.node = node;
        older.directory = sim_parent_of(older.path)->number;
        sim_image_copy(&older.image, &sim_tree_find(&sim_disk->seen, older.path)->stored);
        world_after(world_random(MAX_WAIT_MS) * MS_NS, put_back, node, 1);
    }
    sim_disk_use(NULL);
}
