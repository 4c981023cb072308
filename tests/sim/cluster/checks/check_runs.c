/* Rules for runs of placed batches. The other replicas repair a violation, so it loses data only
 * after further faults. The linker wraps the functions. */
#include <inttypes.h>

#include "broker/replica/bypass/placed_boot.h"
#include "broker/replica/core/group.h"
#include "broker/replica/core/partition.h"
#include "storage/bypass/log_places.h"
#include "storage/log_content.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

/* `writing_from` is the first offset of the run in flight. */
static void check_places(const struct group *group, const struct list *places, int64_t writing_from)
{
    for (struct list_link *link = list_first(places); link != NULL;
         link = list_next(places, link)) {
        const struct log_place *place = container_of(link, struct log_place, link);
        world_require(place->base_offset < writing_from ||
                          place->index > raft_durable_index(group->raft),
                      "group %" PRIu64 ": node %d counts entry %" PRIu64
                      " as durable while its run is in flight",
                      group->id, node_current()->id, place->index);
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
enum raft_result __real_group_step(struct group *group, const struct raft_event *event);
enum raft_result __wrap_group_step(struct group *group, const struct raft_event *event);

enum raft_result __wrap_group_step(struct group *group, const struct raft_event *event)
{
    enum raft_result result = __real_group_step(group, event);
    if (event->kind != RAFT_EVENT_PERSISTED || group_is_closed(group) || group->placing.runs == 0) {
        return result;
    }
    for (int32_t i = 0; i < group->partition_count; i++) {
        const struct partition_log *log = group->partitions[i]->log;
        const struct log_places *places =
            log != NULL && log->content != NULL ? log->content->places : NULL;
        if (places != NULL) {
            check_places(group, &places->planned, log_places_writing_from(places));
            check_places(group, &places->appended, log_places_writing_from(places));
        }
    }
    return result;
}

enum status __real_placed_boot_restore(struct group *group, const struct journal_boot *boot,
                                       bool has_logs);
enum status __wrap_placed_boot_restore(struct group *group, const struct journal_boot *boot,
                                       bool has_logs);

/* A crash can tear a run, but only one that was never acknowledged. */
enum status __wrap_placed_boot_restore(struct group *group, const struct journal_boot *boot,
                                       bool has_logs)
{
    const struct sim_node *node = node_current();
    enum status status = __real_placed_boot_restore(group, boot, has_logs);
    world_require(status != STATUS_CORRUPT || node->has_had_flips || node->lost_disk,
                  "group %" PRIu64 ": node %d finds a corrupt run on a sound disk", group->id,
                  node->id);
    return status;
}
/* NOLINTEND(bugprone-reserved-identifier) */
