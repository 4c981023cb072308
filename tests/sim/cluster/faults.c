/* One fault at a time, each mended a while later; several may overlap. */
#include "tests/sim/cluster/faults.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "broker/metadata/topic_image.h"
#include "broker/replica/core/group.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/shard_replicas.h"
#include "storage/dirs/partition_dir.h"
#include "storage/log_dir.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/corruption/older_files.h"
#include "tests/sim/cluster/dirs.h"
#include "tests/sim/cluster/network.h"
#include "tests/sim/cluster/journals.h"
#include "tests/sim/cluster/links/cards.h"
#include "tests/sim/cluster/losses/absent_disk.h"
#include "tests/sim/cluster/losses/limits.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/voters.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_file.h"

enum { ADMIN_HURRY_MS = 400 };
enum { ALL_STOP_AFTER_MS = 900, ALL_STOP_TAKES_MS = 300 }; /* first, admin clients wake up */

static bool active;

static struct sim_node *any_node(void)
{
    return &cluster.nodes[world_random((uint64_t)cluster.count)];
}

static int any_other(const struct sim_node *node)
{
    return 1 + (node->id + (int)world_random((uint64_t)cluster.count - 1)) % cluster.count;
}

static uint64_t a_while_ns(uint64_t most_ms)
{
    return (50 + world_random(most_ms / (uint64_t)chosen(CHOICE_HURRY))) * MS_NS;
}

static void kill_node(struct sim_node *node, bool power);

static void lose_power(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life == life) {
        kill_node(node, true);
    }
}

/* A write is cut off in the middle, after at most so many others. */
static void tear(struct sim_node *node, uint64_t operations)
{
    if (node->broker != NULL) {
        node_tear(node, world_random(operations), lose_power);
    }
}

/* Some lose their power again before they have well begun. */
static void start_again(void *context, uint64_t tag)
{
    struct sim_node *node = context;
    (void)tag;
    if (node->broker == NULL && !node->is_away) {
        node_start(node);
        if (active && world_chance(6)) {
            tear(node, 40);
        }
    }
}

static void kill_node(struct sim_node *node, bool power)
{
    if (node->broker == NULL) {
        return;
    }
    node_kill(node, power);
    world_after(a_while_ns(world_chance(3) ? 6000 : 800), start_again, node, 0);
}

static void go_on(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (node->life == life && node->is_paused) {
        node_pause(node, false);
    }
}

static void pause_node(struct sim_node *node)
{
    if (node->broker == NULL || node->is_paused) {
        return;
    }
    node_pause(node, true);
    world_after(a_while_ns(world_chance(2) ? 4000 : 300), go_on, node, node->life);
}

/* What a mend puts back, by place: from * PLACES_MAX + to. */
static void mend_way(void *context, uint64_t way)
{
    (void)context;
    if (!active) {
        return; /* all was mended then, and later cuts are meant to last */
    }
    int from = (int)(way / PLACES_MAX);
    int to = (int)(way % PLACES_MAX);
    network.cut[from][to] = false;
    network.delay_us[from][to] = 0;
    network_look_again();
}

static void cut_way(int from, int to, uint64_t for_ns)
{
    network.cut[from][to] = true;
    world_after(for_ns, mend_way, NULL, (uint64_t)from * PLACES_MAX + (uint64_t)to);
}

static void cut(int a, int b, bool both)
{
    uint64_t for_ns = a_while_ns(world_chance(2) ? 6000 : 700);
    world_say("cut %d -> %d%s for %.1f s", a, b, both ? " and back" : "", (double)for_ns / 1e9);
    cut_way(a, b, for_ns);
    if (both) {
        cut_way(b, a, for_ns);
    }
}

static void isolate(struct sim_node *node, uint64_t for_ns)
{
    world_say("node %d is alone for %.1f s", node->id, (double)for_ns / 1e9);
    for (int i = 1; i <= cluster.count; i++) {
        if (i != node->id) {
            cut_way(node->id, i, for_ns);
            cut_way(i, node->id, for_ns);
        }
    }
}

static void slow_way(int from, int to)
{
    network.delay_us[from][to] = (uint32_t)(1000 + world_random(200000));
    world_say("%d -> %d takes %u us more", from, to, network.delay_us[from][to]);
    world_after(a_while_ns(4000), mend_way, NULL, (uint64_t)from * PLACES_MAX + (uint64_t)to);
}

static void widen_card(void *context, uint64_t node)
{
    (void)context;
    cards_limit((int)node, 0);
}

/* The clients of this run write little, so only a very slow card is full. */
static void narrow_card(struct sim_node *node)
{
    uint32_t rate = (uint32_t)(20000 + world_random(200000));
    world_say("node %d: its card carries %u bytes a second", node->id, rate);
    cards_limit(node->id, rate);
    network.socket_bytes = 2000 + world_random(30000);
    world_after(a_while_ns(6000), widen_card, NULL, (uint64_t)node->id);
}

static void quick_disk(void *context, uint64_t tag)
{
    struct sim_node *node = context;
    (void)tag;
    node->disk_us = 300;
}

static void slow_disk(struct sim_node *node)
{
    node->disk_us = (uint32_t)(2000 + world_random(100000));
    world_say("node %d: writes take up to %u us", node->id, node->disk_us);
    world_after(a_while_ns(4000), quick_disk, node, 0);
}

static void stall_disk(struct sim_node *node)
{
    node->disk_stall_ns = world.now_ns + a_while_ns(4000);
    world_say("node %d: nothing is written for %.1f s", node->id,
              (double)(node->disk_stall_ns - world.now_ns) / 1e9);
}

/* The journal goes on, and so it fills. */
static void stall_logs(struct sim_node *node)
{
    node->logs_stall_ns = world.now_ns + a_while_ns(8000);
    world_say("node %d: no log is written for %.1f s", node->id,
              (double)(node->logs_stall_ns - world.now_ns) / 1e9);
}

static void mend_disk(void *context, uint64_t tag)
{
    struct sim_node *node = context;
    (void)tag;
    if (node->bad_disk) {
        world_say("node %d: its disk is well again", node->id);
        node_mend_disk(node);
    }
}

static void fill_disk(struct sim_node *node)
{
    uint64_t room_bytes = world_chance(2) ? 0 : world_random(200000);
    world_say("node %d: its disk is full but for %u bytes", node->id, (unsigned)room_bytes);
    node_fill_disk(node, room_bytes);
    world_after(a_while_ns(6000), mend_disk, node, 0);
}

/* Some of them stay so until the faults stop. */
static void break_disk(struct sim_node *node)
{
    world_say("node %d: its disk fails", node->id);
    node_break_disk(node);
    if (!world_chance(8)) {
        world_after(a_while_ns(6000), mend_disk, node, 0);
    }
}

/* Most of what a node reads it reads when it starts. */
static void break_reads(struct sim_node *node)
{
    bool part = world_chance(2);
    world_say("node %d: its disk cannot be read", node->id);
    node_break_reads(node, part);
    if (!world_chance(8)) {
        world_after(a_while_ns(6000), mend_disk, node, 0);
    }
    if (world_chance(2)) {
        kill_node(node, world_chance(2));
    }
}

/* A running replica opens a log when its partition group grows, so that is asked for too. */
static void break_lookups(struct sim_node *node)
{
    const struct sim_lookup_fault fault = {world_chance(2) ? STATUS_IO : STATUS_NO_FILES,
                                           world_chance(2) ? 1 : 2 + (unsigned)world_random(8)};
    node->writers_fail_lookups = fault.status == STATUS_IO && world_chance(4);
    node->bad_disk = true;
    world_say("node %d: one in %u lookups fails with \"%s\", in its writers too: %d", node->id,
              fault.one_in, status_text(fault.status), node->writers_fail_lookups);
    sim_disk_use(node->disk);
    sim_disk_fail_lookups(fault);
    sim_disk_use(NULL);
    admin_grow();
    if (!world_chance(8)) {
        world_after(a_while_ns(6000), mend_disk, node, 0);
    }
}

static void set_clock(struct sim_node *node)
{
    node->wall_ahead_ms = (int64_t)world_random(3000000) - 1500000;
    world_say("node %d: its clock is %.1f s ahead", node->id,
              (double)node->wall_ahead_ms / 1000);
}

static void all_lose_power(struct sim_node *)
{
    for (int i = 0; i < cluster.count; i++) {
        kill_node(&cluster.nodes[i], true);
    }
}

/* SIGTERM to all nodes, while the admin clients send one request after the other. */
static void stop_all(void *context, uint64_t tag)
{
    (void)context;
    (void)tag;
    for (int i = 0; i < cluster.count && active; i++) {
        node_terminate(&cluster.nodes[i]);
    }
}

bool faults_are_active(void)
{
    return active;
}

void faults_restart(struct sim_node *node)
{
    kill_node(node, world_chance(2));
}

static void lose_disk(struct sim_node *node)
{
    if (node->broker == NULL || !limits_allow_lost_metadata(node)) {
        return;
    }
    bool loses_all = node->broker->dirs[METADATA_DIR].link != NULL && world_chance(4);
    if (loses_all || !journals_lose(node, false)) {
        node_kill(node, false);
        node_lose_disk(node);
    }
    world_after(a_while_ns(3000), start_again, node, 0);
}

/* While it is away a checkpoint rots. What the node promised in that group counts as lost. */
static void rot(struct sim_node *node)
{
    if (node->broker != NULL && limits_allow_lost_checkpoint()) {
        bool may_hit_metadata = limits_allow_lost_metadata(node);
        kill_node(node, world_chance(2));
        node_rot_checkpoint(node, may_hit_metadata);
    }
}

/* Some nodes hear only each other, and so do the others. */
static void cut_in_halves(struct sim_node *)
{
    uint64_t side = world_random((uint64_t)1 << cluster.count);
    uint64_t for_ns = a_while_ns(6000);
    world_say("two halves, by bits of %x, for %.1f s", (unsigned)side, (double)for_ns / 1e9);
    for (int a = 1; a <= cluster.count; a++) {
        for (int b = 1; b <= cluster.count; b++) {
            if ((side >> (a - 1) & 1) != (side >> (b - 1) & 1)) {
                cut_way(a, b, for_ns);
            }
        }
    }
}

/* While one of three stood still the others went on; now one of them is away, and the other one has
 * forgotten all about it. */
static void lose_witness(void *context, uint64_t life)
{
    struct sim_node *sleeper = context;
    struct sim_node *forgetful = &cluster.nodes[sleeper->id % cluster.count];
    struct sim_node *away = &cluster.nodes[forgetful->id % cluster.count];
    if (sleeper->life != life || !sleeper->is_paused || forgetful->broker == NULL ||
        away->broker == NULL || !limits_allow_lost_metadata(forgetful)) {
        return;
    }
    world_say("node %d forgets what it did with node %d", forgetful->id, away->id);
    node_kill(away, true);
    if (!journals_lose(forgetful, false)) {
        node_kill(forgetful, true);
        node_lose_disk(forgetful);
    }
    node_pause(sleeper, false);
    world_after(a_while_ns(200), start_again, forgetful, 0);
    world_after(a_while_ns(6000), start_again, away, 0);
}

static void begin_witness(struct sim_node *node)
{
    if (node->broker == NULL || node->is_paused) {
        return;
    }
    node_pause(node, true);
    world_after(1000 * (uint64_t)MS_NS + a_while_ns(2000), lose_witness, node, node->life);
    world_after(4000 * (uint64_t)MS_NS, go_on, node, node->life);
}

/* Whoever leads a group in the latest term; null: nobody does. */
static struct sim_node *leader_of(uint64_t group)
{
    struct sim_node *found = NULL;
    uint64_t term = 0;
    for (int i = 0; i < cluster.count; i++) {
        struct broker *broker = cluster.nodes[i].broker;
        const struct group *here =
            broker == NULL ? NULL
                           : replicas_group(broker_shard_of(broker, group)->replicas, group);
        if (here != NULL && here->leads && raft_term(here->raft) >= term) {
            term = raft_term(here->raft);
            found = &cluster.nodes[i];
        }
    }
    return found;
}

/* Its successor stands still, so that it may lead again. */
static void unseat(void *context, uint64_t group)
{
    struct sim_node *leader = leader_of(group);
    (void)context;
    if (active && leader != NULL) {
        pause_node(leader);
    }
}

/* A leader is cut off while clients still write to it, sees what they wrote replaced, and may lead
 * again soon after. */
static void cut_off_leader(struct sim_node *)
{
    const struct topic_image *topic = NULL;
    for (int i = 0; i < cluster.count && topic == NULL; i++) {
        struct broker *broker = cluster.nodes[i].broker;
        topic = broker == NULL ? NULL
                               : metadata_topic(broker->shards[0].metadata,
                                                VIEW_LITERAL(WORK_TOPIC));
    }
    if (topic == NULL) {
        return;
    }
    uint64_t group = topic->groups[world_random(topic->group_count)].id;
    struct sim_node *leader = leader_of(group);
    if (leader != NULL) {
        uint64_t for_ns = (1500 + world_random(1500)) * MS_NS;
        isolate(leader, for_ns);
        world_after(for_ns + (300 + world_random(1000)) * MS_NS, unseat, NULL, group);
    }
}

static void disturb_leader(void *context, uint64_t life)
{
    struct sim_node *node = context;
    if (active && node->life == life && world_chance(2)) {
        pause_node(node);
    } else if (active && node->life == life) {
        kill_node(node, world_chance(2));
    }
}

void faults_note_election(const struct group *group)
{
    if (active && chosen(CHOICE_SHAKY_LEADERS) && strcmp(group->topic_name, WORK_TOPIC) == 0 &&
        world_chance(8)) {
        world_after(world_random(1 + world_random(100)) * MS_NS, disturb_leader, node_current(),
                    node_current()->life);
    }
}

/* A node that was cut off may return to a cluster that cannot update its metadata. */
static void stop_controller(void *context, uint64_t tag)
{
    struct sim_node *controller = leader_of(METADATA_GROUP_ID);
    (void)context;
    (void)tag;
    if (active && controller != NULL) {
        kill_node(controller, world_chance(2));
    }
}

/* One of two replicas leaves the voters in a controlled shutdown. */
static void stop_or_kill(struct sim_node *node)
{
    if (replication_factor == 2 && world_chance(2)) {
        node_terminate(node);
    } else {
        kill_node(node, false);
    }
}

static void stop_all_soon(struct sim_node *)
{
    admin_hurry(ALL_STOP_AFTER_MS + ALL_STOP_TAKES_MS);
    world_after((uint64_t)ALL_STOP_AFTER_MS * MS_NS, stop_all, NULL, 0);
}

static void isolate_and_stop_controller(struct sim_node *node)
{
    isolate(node, a_while_ns(3000));
    world_after(a_while_ns(3000), stop_controller, NULL, 0);
}

static void make_late(struct sim_node *node)
{
    enum lateness_kind kind = (enum lateness_kind)world_random(LATENESS_KINDS);
    bool trickles = world_chance(2);
    lateness_begin(node, kind, trickles, a_while_ns(15000) / MS_NS);
}

/* The node may return to other topics of the same names. */
static void cut_power(struct sim_node *node)
{
    if (world_chance(2)) {
        admin_hurry(ADMIN_HURRY_MS);
    }
    kill_node(node, true);
}

static void cut_both_ways(struct sim_node *node)
{
    cut(node->id, any_other(node), true);
}

static void cut_one_way(struct sim_node *node)
{
    cut(node->id, any_other(node), false);
}

static void isolate_for_a_while(struct sim_node *node)
{
    isolate(node, a_while_ns(5000));
}

static void slow_link(struct sim_node *node)
{
    slow_way(node->id, any_other(node));
}

static void tear_soon(struct sim_node *node)
{
    tear(node, world_chance(2) ? 3 : 60);
}

static const struct fault_kind {
    enum choice choice;
    unsigned weight;
    void (*inject)(struct sim_node *node);
} kinds[] = {
    {CHOICE_KILL, 8, stop_or_kill},
    {CHOICE_POWER_CUT, 6, cut_power},
    {CHOICE_PAUSE, 6, pause_node},
    {CHOICE_CUT, 5, cut_both_ways},
    {CHOICE_ONE_WAY_CUT, 5, cut_one_way},
    {CHOICE_ISOLATION, 5, isolate_for_a_while},
    {CHOICE_SLOW_LINK, 4, slow_link},
    {CHOICE_SLOW_DISK, 4, slow_disk},
    {CHOICE_STALLED_DISK, 3, stall_disk},
    {CHOICE_CLOCK_JUMP, 2, set_clock},
    {CHOICE_TOTAL_POWER_CUT, 1, all_lose_power},
    {CHOICE_LOST_DISK, 2, lose_disk},
    {CHOICE_TORN_WRITE, 5, tear_soon},
    {CHOICE_HALVES, 4, cut_in_halves},
    {CHOICE_FULL_DISK, 3, fill_disk},
    {CHOICE_FAILING_DISK, 3, break_disk},
    {CHOICE_LOST_WITNESS, 2, begin_witness},
    {CHOICE_CORRUPT_CHECKPOINT, 3, rot},
    {CHOICE_RETURNING_LEADER, 4, cut_off_leader},
    {CHOICE_UNREADABLE_DISK, 3, break_reads},
    {CHOICE_TOTAL_SHUTDOWN, 2, stop_all_soon},
    {CHOICE_LOST_CONTROLLER, 2, isolate_and_stop_controller},
    {CHOICE_FAILING_LOOKUPS, 8, break_lookups},
    {CHOICE_LATE_METADATA, 4, make_late},
    {CHOICE_NARROW_CARD, 4, narrow_card},
    {CHOICE_STALLED_LOGS, 4, stall_logs},
    {CHOICE_OLDER_FILE, 8, older_files_inject},
    {CHOICE_ABSENT_DISK, 2, absent_disk_inject},
    {CHOICE_SNAPSHOT, 2, absent_disk_inject_snapshot},
};

/* One of the kinds that this run has, by their weights; null if it has none. */
static const struct fault_kind *draw_kind(void)
{
    const struct fault_kind *drawn = NULL;
    unsigned sum = 0;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (chosen(kinds[i].choice)) {
            sum += kinds[i].weight;
            drawn = world_random(sum) < kinds[i].weight ? &kinds[i] : drawn;
        }
    }
    return drawn;
}

static void next_fault(void *context, uint64_t tag)
{
    const struct fault_kind *kind = active ? draw_kind() : NULL;
    if (kind == NULL) {
        return;
    }
    kind->inject(any_node());
    uint64_t pace_ms = (uint64_t)(chosen(CHOICE_FAULT_PACE_MS) / chosen(CHOICE_HURRY));
    world_after(world_random(2 * pace_ms) * MS_NS, next_fault, context, tag);
}

void faults_start(void)
{
    dirs_disturb(true);
    active = cluster.has_had_faults = true;
    next_fault(NULL, 0);
}

typedef void partition_visitor(void *context, const struct log_dir_partition *partition);

enum status __real_checkpoint_store_remove(struct checkpoint_store *store, const uint64_t *groups,
                                           size_t count);
enum status __wrap_checkpoint_store_remove(struct checkpoint_store *store, const uint64_t *groups,
                                           size_t count);
enum status __real_log_dir_each_partition(struct log_dir *dir, partition_visitor *each,
                                          void *context);
enum status __wrap_log_dir_each_partition(struct log_dir *dir, partition_visitor *each,
                                          void *context);

/* Stray logs that a start cannot list or remove stay until the next start. */
static enum status note_strays(enum status status)
{
    struct sim_node *node = node_current();
    const struct replicas *replicas =
        node->broker != NULL ? node->broker->shards[0].replicas : NULL;
    if (status != STATUS_OK && replicas != NULL && !replicas->has_image) {
        node->strays_life = node->life;
    }
    return status;
}

enum status __wrap_checkpoint_store_remove(struct checkpoint_store *store, const uint64_t *groups,
                                           size_t count)
{
    enum status status = __real_checkpoint_store_remove(store, groups, count);
    /* The logs go all the same, so a start may find the checkpoint without them. */
    node_current()->has_had_flips |= status == STATUS_NO_SPACE;
    return note_strays(status);
}

enum status __wrap_log_dir_each_partition(struct log_dir *dir, partition_visitor *each,
                                          void *context)
{
    return note_strays(__real_log_dir_each_partition(dir, each, context));
}

enum status __real_partition_dir_owner(const char *directory, struct uuid topic_id,
                                       enum partition_dir_owner *owner);
enum status __wrap_partition_dir_owner(const char *directory, struct uuid topic_id,
                                       enum partition_dir_owner *owner);

/* So does a log whose owner the log writer cannot read when it is to delete it. */
enum status __wrap_partition_dir_owner(const char *directory, struct uuid topic_id,
                                       enum partition_dir_owner *owner)
{
    enum status status = __real_partition_dir_owner(directory, topic_id, owner);
    struct sim_node *node = node_current();
    if (status != STATUS_OK && !node->is_running) {
        node->strays_life = node->life;
    }
    return status;
}

void faults_stop(void)
{
    dirs_disturb(false);
    active = false;
    network_heal();
    for (int i = 0; i < cluster.count; i++) {
        struct sim_node *node = &cluster.nodes[i];
        node->disk_us = 300;
        node->disk_stall_ns = 0;
        node->logs_stall_ns = 0;
        node->torn_starts = 0;
        lateness_end(node);
        node_mend_disk(node);
        if (node->broker == NULL) {
            node_start(node);
        } else if (node->is_paused) {
            node_pause(node, false);
        }
    }
}
