/* With eager-snapshots, the active controller takes a metadata snapshot as soon as a starting node
 * has registered. That node may then find its registration only in the snapshot. With
 * split-snapshots, snapshots have many small batches. */
#include "broker/node.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/group.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
void __real_metadata_snapshot_consider(struct metadata_log *log);
void __wrap_metadata_snapshot_consider(struct metadata_log *log);

static bool has_new_registration(const struct metadata_log *log)
{
    for (int i = 0; i < image_broker_count(log->image); i++) {
        const struct register_broker_record *record = image_broker(log->image, i);
        struct sim_node *node = node_find(record->broker_id);
        if (node != NULL && node->broker != NULL && node->snapshot_life != node->life &&
            uuid_equal(record->incarnation_id, node->broker->self.incarnation)) {
            node->snapshot_life = node->life;
            return true;
        }
    }
    return false;
}

void __wrap_metadata_snapshot_consider(struct metadata_log *log)
{
    if (chosen(CHOICE_EAGER_SNAPSHOTS) && log->group != NULL && log->group->leads &&
        has_new_registration(log)) {
        log->snapshot_bytes = 0;
    }
    if (chosen(CHOICE_SPLIT_SNAPSHOTS)) {
        log->snapshot_part_bytes = 100;
    }
    __real_metadata_snapshot_consider(log);
}
/* NOLINTEND(bugprone-reserved-identifier) */
