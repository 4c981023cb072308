/* A directory's min latency is compared with the other nodes' medians. If all disks slow down
 * together, the medians rise first, and no leadership moves. */
#include "broker/replica/leadership/slow_disk.h"

#include "broker/node.h"
#include "broker/peer/liveness.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/dirs/shard_dir.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/leadership/leadership.h"
#include "broker/replica/leadership/write_latency.h"
#include "broker/replica/reassignment/group_move.h"
#include "broker/replica/status.h"
#include "io/problems.h"
#include "messages/errors.h"

enum {
    STALLED_MS = 1500,
    SLOW_FACTOR = 4,
    VERDICT_MS = 10 * 1000, /* outlasts the samples, so that one fast second does not end it */
};

static void advertise_slow(const struct group *group, uint64_t now_ms)
{
    atomic_store(&group->shard->broker->liveness->disk_slow_until_ms, now_ms + VERDICT_MS);
}

/* A long queue is no stall while writes complete: the followers have as much to write. */
void slow_disk_check_stall(struct group *group, uint64_t now_ms)
{
    uint64_t oldest_ms = group_journal_oldest_ms(group);
    uint64_t written_ms = group->dir->written_ms;
    uint64_t since_ms = oldest_ms > written_ms ? oldest_ms : written_ms;
    if (since_ms >= now_ms || now_ms - since_ms < STALLED_MS) {
        return;
    }
    /* A disk may pause for as long as a whole node may. */
    int32_t limit_ms = config_int(group->shard->broker->config, CONFIG_OTTLA_NODE_SILENT_MS);
    limit_ms = limit_ms > STALLED_MS ? limit_ms : STALLED_MS;
    if (now_ms - since_ms < (uint64_t)limit_ms) {
        return;
    }
    advertise_slow(group, now_ms);
    if (!group->leads) {
        return;
    }
    problem_note(PROBLEM_SYNC_TRANSFERS, ABOUT(.subject = view_text(group->dir->data->path)),
                 "No journal write has completed for %d ms; transferring the leadership of the "
                 "partitions with pending writes.",
                 limit_ms);
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_TRANSFER, .node = RAFT_NO_NODE});
}

static bool is_much_faster(const struct group *group, int32_t node, uint64_t now_ms)
{
    const struct liveness_node *peer = liveness_find(group->shard->broker->liveness, node);
    if (node == raft_id(group->raft) || !liveness_is_alive(peer, now_ms)) {
        return false;
    }
    int32_t peer_us = atomic_load(&peer->disk_latency_us);
    return peer_us > 0 && peer_us <= write_latency_sustained_us(&group->dir->latency) / SLOW_FACTOR;
}

/* One fast disk among slow ones would not speed up commits, and would get every leadership. */
static bool is_outpaced(const struct group *group, const struct partition_group *place,
                        uint64_t now_ms)
{
    int32_t faster = 0;
    for (int32_t i = 0; i < place->replica_count; i++) {
        faster += is_much_faster(group, place->replicas[i], now_ms) ? 1 : 0;
    }
    return 2 * faster > place->replica_count - 1;
}

/* The order of the replicas spreads the leaderships over the other brokers. */
static bool transfer(struct group *group, const struct partition_group *place, uint64_t now_ms)
{
    for (int32_t i = 0; i < place->replica_count; i++) {
        int32_t node = place->replicas[i];
        if (is_much_faster(group, node, now_ms) && leadership_is_eligible(group, node) &&
            group_hand_to(group, node) == KAFKA_NONE) {
            return true;
        }
    }
    return false;
}

static void relieve(struct replicas *replicas, const struct shard_dir *dir, uint64_t now_ms)
{
    int transfers = 0;
    for (struct group *group = replicas->groups;
         group != NULL && transfers < LEADERSHIP_MAX_TRANSFERS; group = group->by_id.next) {
        const struct partition_group *place = group->dir == dir ? group_place(group) : NULL;
        if (place != NULL && is_outpaced(group, place, now_ms)) {
            advertise_slow(group, now_ms);
            transfers += group->leads && transfer(group, place, now_ms) ? 1 : 0;
        }
    }
    if (transfers > 0) {
        problem_note(PROBLEM_SYNC_TRANSFERS, ABOUT(.subject = view_text(dir->data->path)),
                     "Journal writes in %s take %d ms, much longer than on other brokers; "
                     "transferring the leadership of %d partition groups.",
                     dir->data->path, write_latency_median_us(&dir->latency) / 1000, transfers);
    }
}

/* No journal write needs to be pending: only consumers may wait, or the journal may be on another
 * device. */
static void check_data_stall(struct replicas *replicas, const struct shard_dir *dir,
                             uint64_t now_ms)
{
    if (!data_dir_is_stuck(dir->data)) {
        return;
    }
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        if (group->dir != dir || !group_is_replicated(group)) {
            continue;
        }
        advertise_slow(group, now_ms);
        if (group->leads) {
            problem_note(PROBLEM_SYNC_TRANSFERS,
                         ABOUT(.subject = view_text(dir->data->path), .number = 1),
                         "%s makes no progress; transferring its leaderships.", dir->data->path);
            leadership_give_up(group);
        }
    }
}

struct sync_latency replicas_sync_latency(const struct replicas *replicas, int dir)
{
    const struct write_latency *latency = &replicas->dirs[dir].latency;
    return (struct sync_latency){write_latency_sustained_us(latency),
                                 write_latency_median_us(latency), WRITE_LATENCY_SAMPLES * 1000};
}

void slow_disk_compare(struct replicas *replicas, uint64_t now_ms)
{
    const struct broker *broker = replicas->shard->broker;
    int32_t slow_ms = config_int(broker->config, CONFIG_OTTLA_SLOW_DISK_MS);
    int32_t max_us = 0;
    for (int i = 0; i < replicas->dir_count; i++) {
        struct shard_dir *dir = &replicas->dirs[i];
        struct journal_stats stats;
        if (dir->journal == NULL) {
            continue;
        }
        check_data_stall(replicas, dir, now_ms);
        journal_read_stats(dir->journal, &stats);
        write_latency_sample(&dir->latency, stats.frames, stats.write_ns, now_ms);
        int32_t median_us = write_latency_median_us(&dir->latency);
        max_us = median_us > max_us ? median_us : max_us;
        if (broker->in_cluster && slow_ms > 0 &&
            write_latency_sustained_us(&dir->latency) / 1000 >= slow_ms) {
            relieve(replicas, dir, now_ms);
        }
    }
    if (replicas->shard->number == 0) {
        atomic_store(&broker->liveness->disk_latency_us, max_us);
    }
}
