/* Logs of a group that moved away go when the journal has forgotten the group on the disk, and not
 * earlier (the linker wraps both ways to discard one). What the journal was given is on the disk
 * after its next turn at the earliest. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "broker/metadata/topic_image.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/dirs/dir_names.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "storage/journal/journal.h"
#include "storage/log_dir.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/checks/check_removals.h"
#include "tests/sim/cluster/growing.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_file.h"

/* A group that a process told its journal to forget. */
struct forgotten {
    uint64_t group;
    int32_t node;
    unsigned life;
    uint64_t turns;              /* of the journal, then */
};

static struct growing list = {.item_bytes = sizeof(struct forgotten)};

void check_strays_forget(void)
{
    growing_forget(&list);
}

static void note(const struct sim_node *node, uint64_t group)
{
    struct forgotten *one = growing_add(&list);
    *one = (struct forgotten){group, node->id, node->life, node->journal_turns};
}

void check_strays_submitted(const struct journal_op *op)
{
    for (size_t i = 0; i < op->record_count; i++) {
        if (op->records[i].kind == JOURNAL_FORGET) {
            note(node_current(), op->records[i].group);
        }
    }
}

static bool is_forgotten(const struct sim_node *node, uint64_t group)
{
    bool found = false;
    for (size_t i = 0; i < list.count && !found; i++) {
        const struct forgotten *one = growing_at(&list, i);
        found = one->group == group && one->node == node->id && one->life == node->life &&
                one->turns < node->journal_turns;
    }
    return found;
}

enum status __real_log_dir_discard_partition(struct log_dir *dir, const char *topic,
                                             int32_t partition);
enum status __wrap_log_dir_discard_partition(struct log_dir *dir, const char *topic,
                                             int32_t partition);
enum status __real_log_dir_rename_discarded(struct log_dir *dir, const char *topic,
                                            int32_t partition);
enum status __wrap_log_dir_rename_discarded(struct log_dir *dir, const char *topic,
                                            int32_t partition);

static bool is_replayed_now;

enum status __real_dir_names_clear_unknown(const struct group *group,
                                           const struct log_identity *identity, bool is_replayed);
enum status __wrap_dir_names_clear_unknown(const struct group *group,
                                           const struct log_identity *identity, bool is_replayed);

/* An opening replica writes that log again from its journal, so it gives nothing up. */
enum status __wrap_dir_names_clear_unknown(const struct group *group,
                                           const struct log_identity *identity, bool is_replayed)
{
    is_replayed_now = is_replayed;
    enum status status = __real_dir_names_clear_unknown(group, identity, is_replayed);
    is_replayed_now = false;
    return status;
}

/* An earlier topic of that name may have left the directory. */
static bool has_other_id(const struct log_dir *dir, const struct topic_image *topic,
                         int32_t partition)
{
    char path[FILE_PATH_MAX];
    char id[UUID_TEXT_LENGTH + 1];
    struct buffer file = {0};
    file_path_format(path, "%s/%.*s-%d/partition.metadata", log_dir_path(dir),
                     VIEW_PRINT(topic->name), (int)partition);
    sim_disk_peek(path, &file);
    uuid_text(topic->id, id);
    bool has = file.length > 0 && file.data[0] != 0 &&
               memmem(file.data, file.length, id, UUID_TEXT_LENGTH) == NULL;
    buffer_free(&file);
    return has;
}

static void check_discard(const struct log_dir *dir, const char *topic, int32_t partition)
{
    const struct sim_node *node = node_current();
    const struct metadata_log *log = node->broker->metadata;
    assert(log != NULL);
    struct topic_image *known = image_topic(log->image, view_text(topic));
    if (known != NULL && topic_image_has(known, partition) && !is_replayed_now &&
        !has_other_id(dir, known, partition)) {
        const struct partition_group *group = topic_image_group(known, partition);
        world_require(partition_group_has(group, node->id) || is_forgotten(node, group->id),
                      "node %d removes %s-%d, which moved away, before its journal has forgotten "
                      "group %" PRIu64, node->id, topic, (int)partition, group->id);
        if (!partition_group_has(group, node->id)) {
            check_removals_deleted(group->id);
        }
    }
}

enum status __wrap_log_dir_discard_partition(struct log_dir *dir, const char *topic,
                                             int32_t partition)
{
    check_discard(dir, topic, partition);
    return __real_log_dir_discard_partition(dir, topic, partition);
}

enum status __wrap_log_dir_rename_discarded(struct log_dir *dir, const char *topic,
                                            int32_t partition)
{
    check_discard(dir, topic, partition);
    return __real_log_dir_rename_discarded(dir, topic, partition);
}
