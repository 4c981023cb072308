/* Chooses the bits and drives the scrubber. A flip is found by whichever comes first: a client, a
 * catch-up, the cleaner, an upload, a directory move, a restart or the scrub. */
#include "tests/sim/cluster/corruption/bit_flips.h"

#include <inttypes.h>

#include "broker/replica/admin.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/jobs/repair/repair.h"
#include "storage/log_content.h"
#include "storage/verify/segment_check.h"
#include "tests/sim/cluster/checks/check_records.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/corruption/lost_writes.h"
#include "tests/sim/cluster/faults.h"
#include "tests/sim/cluster/losses/limits.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_file.h"

enum { PACE_MS = 1500, MAX_LATENT_MS = 3000, POLL_MS = 300, MIN_VOTERS = 3, EPOCH_FLIP_RARITY = 8 };

static struct sim_node *victim;

bool bit_flips_are_repaired(void)
{
    bool are_repaired = true;
    for (int i = 0; i < cluster.count; i++) {
        are_repaired &= !cluster.nodes[i].has_flipped_bits;
    }
    return are_repaired;
}

void bit_flips_check(const struct sim_node *node)
{
    for (int i = 0; i < node->broker->shard_count && !node->has_had_flips; i++) {
        const struct replicas *replicas = node->broker->shards[i].replicas;
        for (int k = 0; replicas != NULL && k < replicas->dir_count; k++) {
            const struct log_shard *logs = replicas->dirs[k].logs;
            world_require(logs == NULL || logs->stats.corruptions == 0,
                          "node %d has corrupted a log itself", node->id);
        }
    }
}

static bool has_other_copies(const struct group *group)
{
    int voters = 0;
    for (uint32_t i = 0; i < group->members.count; i++) {
        voters += (group->members.items[i].flags & RAFT_VOTER) != 0;
    }
    return voters >= MIN_VOTERS;
}

/* The position of the last batch's leader epoch, which no CRC covers and no later batch confirms.
 * Few random positions would hit it. */
static uint64_t last_epoch_position(const char *path, uint64_t synced_bytes)
{
    struct buffer file = {0};
    struct view batch;
    struct batch_header header;
    uint64_t start = 0;
    struct view rest =
        file_read_whole(path, INT32_MAX, &file) == STATUS_OK ? buffer_view(&file) : VIEW_EMPTY;
    while (batch_next(&rest, &batch, &header) == STATUS_OK &&
           file.length - rest.length <= synced_bytes) {
        start = (uint64_t)(batch.data - file.data);
    }
    buffer_free(&file);
    return start + offsetof(struct batch_layout, leader_epoch);
}

static void flip_in(const struct partition *partition)
{
    const struct partition_log *log = partition->log;
    size_t count = partition_log_segment_count(log);
    bool is_moving = claims_is_held(&partition->group->claims, CLAIM_STABLE);
    if (node_current() != victim || count == 0 || !has_other_copies(partition->group) ||
        !(is_moving || world_chance(3))) {
        return;
    }
    struct log_segment *segment = log->content->segments[world_random(count)];
    char path[FILE_PATH_MAX];
    if (segment->synced_bytes == 0) {
        return;
    }
    uint64_t position = world_random(segment->synced_bytes);
    unsigned bit = (unsigned)world_random(8);
    log_content_path(log, segment->base_offset, LOG_FILE_LOG, path);
    if (position % EPOCH_FLIP_RARITY == 0) {
        position = last_epoch_position(path, segment->synced_bytes) +
                   position / EPOCH_FLIP_RARITY % sizeof(int32_t);
    }
    if (!sim_disk_flip(path, position, bit)) {
        return;
    }
    world_say("node %d: bit %u of byte %" PRIu64 " flips in %s", victim->id, bit, position, path);
    /* The simulated disk evicts no page. This is what a read does when it finds one missing. */
    segment_forget_verified(segment);
    victim->has_flipped_bits = victim->has_had_flips = true;
}

static bool is_serving(const struct sim_node *node)
{
    return node->broker != NULL && !node->is_paused && node->broker->serving;
}

static bool is_repairing(const struct broker *broker)
{
    size_t count = (size_t)broker->groups_catching_up;
    for (int i = 0; i < broker->shard_count; i++) {
        count += repair_count(broker->shards[i].replicas);
    }
    return count > 0;
}

static void flip(void *context, uint64_t tag);

/* `life` is that of the process which got the last scrub request, or 0. */
static void scrub(void *context, uint64_t life)
{
    if (is_serving(victim) && !is_repairing(victim->broker)) {
        node_enter_place(victim->id);
        struct scrub_status status = scrubber_status(victim->broker->scrubber);
        if (life == victim->life && !status.is_running &&
            status.pass.corrupt_ranges + status.pass.errors == 0) {
            world_say("node %d: a scrub finds no corruption", victim->id);
            victim->has_flipped_bits = false;
        } else if (!status.is_running) {
            scrubber_start(victim->broker->scrubber,
                           victim->broker->remote != NULL && world_chance(8));
            life = victim->life;
        }
        node_leave_place(victim->id);
    }
    world_after((uint64_t)POLL_MS * MS_NS, victim->has_flipped_bits ? scrub : flip, context, life);
}

static void reveal(void *context, uint64_t tag)
{
    if (faults_are_active()) {
        lost_writes_reveal(victim);
    }
    world_after(world_random(MAX_LATENT_MS) * MS_NS, scrub, context, tag);
}

static void flip(void *context, uint64_t tag)
{
    (void)tag;
    if (clients_are_stopping()) {
        return;
    }
    victim = node_find(client_any_node());
    if (is_serving(victim) && faults_are_active() && limits_allow_corruption()) {
        if (chosen(CHOICE_LOST_WRITES) && !world_chance(3)) {
            victim->has_flipped_bits = true; /* no other node may lose data meanwhile */
            lost_writes_begin(victim);
            world_after(world_random(PACE_MS) * MS_NS, reveal, context, 0);
            return;
        }
        each_replica_log(flip_in);
    }
    if (!victim->has_flipped_bits) {
        world_after(world_random(PACE_MS) * MS_NS, flip, context, 0);
        return;
    }
    if (world_chance(4)) {
        faults_restart(victim);
    }
    world_after(world_random(MAX_LATENT_MS) * MS_NS, scrub, context, 0);
}

void bit_flips_start(void)
{
    flip(NULL, 0);
}
