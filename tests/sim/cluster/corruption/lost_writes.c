/* The disk records the write (sim_disk_watch_write), and this undoes it afterwards. */
#include "tests/sim/cluster/corruption/lost_writes.h"

#include <inttypes.h>
#include <string.h>

#include "storage/dirs/dir_table.h"
#include "tests/sim/cluster/faults.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"

enum { MAX_WRITES_BEFORE = 30 };

void lost_writes_begin(struct sim_node *node)
{
    static const char *const suffixes[] = {".journal", ".log", ""};
    sim_disk_use(node->disk);
    sim_disk_watch_write(suffixes[world_random(3)], world_random(MAX_WRITES_BEFORE));
    sim_disk_use(NULL);
}

static const struct sim_name *find_file(uint64_t inode)
{
    for (size_t i = 0; i < sim_disk->seen.count; i++) {
        if (sim_disk->seen.names[i].inode->number == inode) {
            return &sim_disk->seen.names[i];
        }
    }
    return NULL;
}

static const char *kind_of(const char *path)
{
    const char *name = strrchr(path, '/');
    return strchr(name, '.') != NULL ? strrchr(name, '.') : name;
}

/* A file of the same kind, where the bytes look right most easily. */
static const struct sim_name *choose_target(const char *path)
{
    const struct sim_name *target = NULL;
    uint64_t count = 0;
    for (size_t i = 0; i < sim_disk->seen.count; i++) {
        const struct sim_name *name = &sim_disk->seen.names[i];
        if (name->inode->seen.size > 0 && strcmp(kind_of(name->path), kind_of(path)) == 0 &&
            world_chance(++count)) {
            target = name;
        }
    }
    return target;
}

static void overwrite(struct sim_inode *inode, uint64_t position, struct view bytes)
{
    if (position < inode->stored.size && position < inode->seen.size) {
        uint64_t size =
            inode->stored.size < inode->seen.size ? inode->stored.size : inode->seen.size;
        sim_image_put_both(&inode->seen, &inode->stored, position, bytes.data,
                           bytes.length < size - position ? bytes.length : size - position);
    }
}

/* A later write to the same place has repaired it. */
static bool is_still_there(const struct sim_inode *inode, const struct sim_write *write)
{
    struct buffer now = {0};
    bool is_there = write->position + write->after.length <= inode->stored.size;
    if (is_there) {
        sim_image_get(&inode->stored, write->position, buffer_extend(&now, write->after.length),
                      write->after.length);
        is_there = view_equal(buffer_view(&now), buffer_view(&write->after));
    }
    buffer_free(&now);
    return is_there;
}

static void misdirect(const struct sim_node *node, const struct sim_write *write, const char *path)
{
    const struct sim_name *target = choose_target(path);
    uint64_t pages = target->inode->seen.size / SIM_PAGE_BYTES + 1;
    uint64_t position = world_random(pages) * SIM_PAGE_BYTES + write->position % SIM_PAGE_BYTES;
    if (position == write->position && strcmp(kind_of(path), ".log") == 0) {
        return; /* a whole batch with the right offset is found only by a scrub */
    }
    world_say("node %d: it is at byte %" PRIu64 " of %s instead", node->id, position, target->path);
    overwrite(target->inode, position, buffer_view(&write->after));
}

/* The journal takes its last write for a torn one, and no node starts with a corrupt table. */
static bool is_exempt(const struct sim_write *write, const char *path)
{
    return (strcmp(kind_of(path), ".journal") == 0 && !write->has_successor) ||
           node_needs_at_start(path) || strstr(path, "/" DIR_TABLE_NAME) != NULL;
}

void lost_writes_reveal(struct sim_node *node)
{
    faults_restart(node);
    sim_disk_use(node->disk);
    const struct sim_write *write = &sim_disk->watched;
    const struct sim_name *file = find_file(write->inode);
    if (file != NULL && write->after.length > 0 && is_still_there(file->inode, write) &&
        !is_exempt(write, file->path)) {
        world_say("node %d: a write of %zu bytes is not at byte %" PRIu64 " of %s", node->id,
                  write->after.length, write->position, file->path);
        overwrite(file->inode, write->position, buffer_view(&write->before));
        if (world_chance(2)) {
            misdirect(node, write, file->path);
        }
        node->lost_disk = node->lost_metadata = node->needs_repair = node->has_had_flips = true;
    }
    sim_disk_watch_write(NULL, 0);
    sim_disk_use(NULL);
}
