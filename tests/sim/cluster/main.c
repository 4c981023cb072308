/* Whole clusters in one process: brokers as they are, on simulated disks, clocks and networks, with
 * clients that write, read, commit offsets and change topics while everything goes wrong.
 *
 *   sim_cluster [--jobs N] [--plant BUG] [--CHOICE[=VALUE]]... [SEED [COUNT [tell]]]
 *   sim_cluster --unmet [SEED [COUNT]]            runs nothing; fails if two choices never meet
 *   sim_cluster --main [SEED [COUNT [tell]]]      without the scenarios
 *   sim_cluster --full-links [SEED [COUNT [tell]]]  only the scenario of links/full_links.h
 *   sim_cluster --moves [SEED [COUNT [tell]]]     only that of reassignment/stale_leader.h
 *   sim_cluster --late [SEED [COUNT [tell]]]      only that of late/late_node.h
 *   sim_cluster --nodes N [SEED [COUNT [tell]]]   only that of size/large_cluster.h
 *   sim_cluster --list
 *
 * Each seed is a cluster of one to seven brokers. For some virtual time faults happen; then they
 * stop, and within a bounded time the cluster must be whole, with every acknowledged record and
 * committed offset of which a copy is left (losses/copies.h). The invariants of check.h hold at
 * every moment. A seed that breaks a promise is printed and aborts; the same seed runs the same
 * way, with the same trace hash (the first seed is run twice to see that). Seeds are divided among
 * N processes: as many as there are processors, unless there are few seeds. The seed also makes the
 * choices of choices.h. An option with the name of one fixes it for every seed.
 */
#include <inttypes.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/log.h"
#include "base/planted.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "tests/sim/cluster/balance/operator.h"
#include "tests/sim/cluster/caching/caching.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/compaction/keyed_writer.h"
#include "tests/sim/cluster/copies/importer.h"
#include "tests/sim/cluster/copies/restorer.h"
#include "tests/sim/cluster/corruption/bit_flips.h"
#include "tests/sim/cluster/corruption/older_files.h"
#include "tests/sim/cluster/delay/delay_model.h"
#include "tests/sim/cluster/delay/delay_writer.h"
#include "tests/sim/cluster/dirs.h"
#include "tests/sim/cluster/faults.h"
#include "tests/sim/cluster/late/late_node.h"
#include "tests/sim/cluster/links/broken_link.h"
#include "tests/sim/cluster/links/full_links.h"
#include "tests/sim/cluster/losses/elector.h"
#include "tests/sim/cluster/losses/lost_controllers.h"
#include "tests/sim/cluster/losses/lost_majority.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/losses/readers.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/reassignment/stale_leader.h"
#include "tests/sim/cluster/remote/sim_store.h"
#include "tests/sim/cluster/retention/trimmed_topic.h"
#include "tests/sim/cluster/rollback/rollback.h"
#include "tests/sim/cluster/rollback/two_histories.h"
#include "tests/sim/cluster/settings.h"
#include "tests/sim/cluster/size/large_cluster.h"
#include "tests/sim/cluster/topics/topic_writer.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/waits.h"
#include "tests/sim/cluster/workers.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_file.h"

enum {
    DEFAULT_COUNT = 20,
    MAX_UNMET_PRINTED = 10,
    CALM_MS = 3000,          /* before the first fault */
    AFTER_MS = 500,          /* clients go on for so long after the last one */
};

static bool is_whole(void)
{
    bool all_known = true;
    for (int i = cluster.controller_count; i < cluster.count; i++) {
        all_known = all_known && check_is_known(cluster.nodes[i].id, false);
    }
    return all_known && restorer_is_done() && operator_is_settled() && check_is_whole(false);
}

static bool is_over(void)
{
    return clients_are_done() && ledger_is_done() && delay_writers_are_done() &&
           importer_is_done() && readers_are_done();
}

static void tell_over(void)
{
    clients_are_done();
    ledger_is_done();
    readers_are_done();
    check_is_whole(true);
}

static void tell_delayed(void)
{
    delay_model_is_settled();
    check_is_whole(true);
}

static void tell_remote(void)
{
    check_remote_is_settled();
    check_is_whole(true);
}

static struct sim_node *away;

static bool is_fenced(void)
{
    return check_is_known(away->id, true);
}

static bool is_back(void)
{
    return check_is_known(away->id, false) && operator_is_settled() && check_is_whole(false);
}

/* It can still send requests for grants, but would never see them. */
static void deafen_away(void)
{
    world_say("node %d receives nothing", away->id);
    for (int id = 1; id <= cluster.count; id++) {
        network.cut[id][away->id] = true;
    }
    run_for(CALM_MS);
}

/* A broker, but not the only voter, without which no broker is fenced. */
static void choose_away(void)
{
    int first = cluster.has_one_voter ? 1 : cluster.controller_count;
    away = &cluster.nodes[first + (int)world_random((uint64_t)(cluster.count - first))];
}

/* One node is away for long, and nothing else is wrong. */
static void fence_one(void)
{
    choose_away();
    away->is_away = true;
    if (replication_factor == 2 && world_chance(2)) {
        deafen_away();
    }
    node_kill(away, true);
    network_heal();
    require_soon(is_fenced, tell_whole, "a broker that is gone is not fenced");
    require_soon(check_all_are_led, tell_whole, "a partition is offline without one node");
    require_soon(operator_is_settled, tell_whole, "the replicas of a dead broker are not replaced");
    away->is_away = false;
    node_start(away);
    require_soon(is_back, tell_whole, "a broker that is back is not taken in again");
}

static bool is_fenced_by_others(void)
{
    bool is_fenced = true;
    for (int i = 0; i < cluster.count; i++) {
        const struct broker *broker = cluster.nodes[i].broker;
        if (broker == NULL || !atomic_load(&broker->serving)) {
            return false; /* a power cut that waited for a write has come late */
        }
        const struct cluster_image *image = broker->shards[0].metadata->cluster;
        is_fenced &= &cluster.nodes[i] == away || cluster_image_find(image, away->id)->is_fenced;
    }
    return is_fenced;
}

/* One node's metadata directory hangs, and nothing else is wrong. */
static void fence_hung_one(void)
{
    choose_away();
    dirs_hang(away, METADATA_DIR);
    require_soon(is_fenced_by_others, tell_whole, "a broker with a hung disk is not fenced");
    dirs_disturb(false);
    require_soon(is_back, tell_whole, "a broker whose disk is back is not taken in again");
}

static bool has_no_problem(void)
{
    for (int i = 0; i < cluster.count; i++) {
        if (node_held_problem(&cluster.nodes[i]) != NULL) {
            return false;
        }
    }
    return true;
}

static void tell_problems(void)
{
    for (int i = 0; i < cluster.count; i++) {
        const char *kind = node_held_problem(&cluster.nodes[i]);
        world_say("node %d holds %s", cluster.nodes[i].id, kind != NULL ? kind : "no problem");
    }
}

static uint64_t last_stop_ns;

static bool is_whole_again(void)
{
    for (int i = 0; i < cluster.count; i++) {
        const struct sim_node *node = &cluster.nodes[i];
        if (node->broker == NULL || node->start_ns < last_stop_ns || !node->broker->serving) {
            return false;
        }
    }
    return is_whole();
}

/* A start must succeed from whatever the run has left on the disks. */
static void restart_all(void)
{
    last_stop_ns = world.now_ns;
    for (struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count; node++) {
        if (chosen(CHOICE_LAST_STOP) == LAST_STOP_SIGTERM) {
            node_terminate(node);
        } else if (node->broker != NULL) {
            node_kill(node, chosen(CHOICE_LAST_STOP) == LAST_STOP_POWER);
        }
    }
    for (struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count; node++) {
        if (node->broker == NULL) {
            node_start(node);
        }
    }
    require_soon(is_whole_again, tell_whole, "the cluster does not start again");
    check_replicas();
}

static void finish(void)
{
    faults_stop();
    sim_store_heal();
    world_say("the faults stop");
    if (chosen(CHOICE_BROKEN_LINK)) {
        broken_link_cut(); /* all of the following must succeed without that link */
    }
    run_for(AFTER_MS);
    clients_stop();
    require_soon(is_over, tell_over, "the clients do not come to an end");
    for (int i = 0; i < MODEL_PARTITIONS; i++) {
        model_check_read(i, model_end_offset(i));
    }
    require_soon(bit_flips_are_repaired, tell_whole, "a corrupt replica is not repaired");
    require_soon(trimmed_topic_is_done, trimmed_topic_tell, "retention does not delete");
    require_soon(restorer_is_done, tell_whole, "a restore does not end");
    require_soon(delay_model_is_settled, tell_delayed, "a record that is due is not delivered");
    delay_model_pass_time();
    require_soon(delay_model_is_settled, tell_delayed, "a delayed record is lost");
    require_soon(check_compaction_is_purged, tell_whole, "expired tombstones are not purged");
    require_soon(check_remote_is_settled, tell_remote, "no backup succeeds, or a stray stays");
    require_soon(is_whole, tell_whole, "the cluster does not become whole");
    if (chosen(CHOICE_LAST_FAULT) == LAST_FAULT_DEAD_NODE) {
        network_heal();
        fence_one();
    } else if (chosen(CHOICE_LAST_FAULT) == LAST_FAULT_HUNG_DISK) {
        fence_hung_one();
    } else if (chosen(CHOICE_LAST_FAULT) == LAST_FAULT_BROKEN_LINK) {
        network_heal();
        broken_link_check();
    }
    require_soon(is_whole, tell_whole, "a restore that has waited for its turn does not end");
    check_replicas();
    importer_check();
    restorer_check();
    network_heal();
    require_soon(has_no_problem, tell_problems, "a problem outlasts its cause");
    restart_all();
    topic_writer_finish();
}

struct outcome {
    uint64_t trace;
    uint64_t acked;
    uint64_t virtual_ns;
    uint64_t events;
    bool has_lost_records;
};

static bool has_only_full_links;
static bool has_only_moves;
static bool has_only_late;
static bool has_only_main;
static bool only_checks_choices;
static int large_node_count; /* 0 without --nodes */

static bool accept_from_brokers(struct wire *wire, int place, int from, unsigned port,
                                struct wire_end *end)
{
    world_require(from > cluster.controller_count || port == CONTROLLER_PORT,
                  "controller %d connects to broker %d", from, place);
    return node_accept(wire, place, from, port, end);
}

static void start_cluster(void)
{
    sim_store.is_enabled = chosen(CHOICE_TIERS);
    operator_is_enabled = chosen(CHOICE_BALANCE);
    replication_factor = (int16_t)chosen(CHOICE_REPLICAS);
    caching_is_enabled = chosen(CHOICE_CACHING);
    sim_shared_syncs_are_late = chosen(CHOICE_WRITING_NEIGHBOUR);
    check_start();
    sim_store_start();
    network_start(accept_from_brokers);
    bool has_one_voter = chosen(CHOICE_QUORUM) == QUORUM_ONE_VOTER;
    int controllers = !chosen(CHOICE_DEDICATED_CONTROLLERS) ? 0 : has_one_voter ? 1 : 3;
    cluster_start(controllers + chosen(CHOICE_BROKERS), chosen(CHOICE_QUORUM) == QUORUM_DYNAMIC,
                  has_one_voter, world.seed);
    cluster.controller_count = controllers;
    cluster.checkpoint_ms = chosen(CHOICE_CHECKPOINT_MS);
    cluster.journal_bytes = (uint64_t)chosen(CHOICE_JOURNAL_KIB) * 1024;
    cluster.memory_bytes = (uint64_t)chosen(CHOICE_MEMORY_KIB) * 1024;
    cluster.is_ephemeral = chosen(CHOICE_EPHEMERAL);
    cluster.keeps_topics = chosen(CHOICE_RETENTION) == RETENTION_DISK;
    cluster.shares_groups = chosen(CHOICE_SHARED_GROUPS);
    cluster.joins_itself = cluster.changes_voters && chosen(CHOICE_AUTO_JOIN);
    for (int i = 0; i < cluster.count; i++) {
        node_start(&cluster.nodes[i]);
    }
}

static void start_clients(void)
{
    const struct crowd crowd = {.replicas = replication_factor,
                                .producers = chosen(CHOICE_PRODUCERS),
                                .committers = chosen(CHOICE_COMMITTERS),
                                .admins = chosen(CHOICE_ADMINS),
                                .members = chosen(CHOICE_MEMBERS),
                                .movers = chosen(CHOICE_MOVER),
                                .voters = cluster.changes_voters ? 1 : 0};
    admin_hurry(0);
    ledger_start(chosen(CHOICE_TRANSACTIONS));
    clients_start(&crowd);
    if (chosen(CHOICE_KEYS)) {
        keyed_writer_start();
    }
    delay_writers_start();
    if (chosen(CHOICE_IMPORTS)) {
        importer_start();
    }
    if (chosen(CHOICE_READERS)) {
        readers_start();
    }
    trimmed_topic_start();
    caching_watch_syncs();
    restorer_start();
    topic_writer_start();
    elector_start();
}

/* In a lull the cluster recovers, so that the later faults meet what that leaves. */
static void run_faults(void)
{
    uint64_t half_ms = (uint64_t)chosen(CHOICE_FAULT_SECONDS) * 1000 / 2;
    if (chosen(CHOICE_FLIPS)) {
        bit_flips_start();
    }
    if (chosen(CHOICE_FAULTS)) {
        faults_start();
    }
    run_for(half_ms);
    if (chosen(CHOICE_LULL) != LULL_NONE) {
        faults_stop();
        world_say("the faults pause");
        require_soon(check_all_are_led, tell_whole, "a partition stays offline in a lull");
        if (chosen(CHOICE_LULL) == LULL_LOST_MAJORITY) {
            lost_majority_inject();
        } else if (chosen(CHOICE_LULL) == LULL_LOST_CONTROLLERS) {
            lost_controllers_inject();
        }
        faults_start();
    }
    run_for(half_ms);
}

static struct outcome run(uint64_t seed, bool tell)
{
    world_start(seed, tell);
    if (tell) {
        choices_tell();
    }
    start_cluster();
    start_clients();
    run_for(CALM_MS);
    run_faults();
    finish();
    struct outcome outcome = {world.trace, model_acked_count(), world.now_ns, world.events_run,
                              lost_records_count() > 0};
    clients_end();
    readers_end();
    trimmed_topic_end();
    elector_end();
    older_files_end();
    cluster_end();
    importer_end();
    sim_store_end();
    network_end();
    world_end();
    check_end();
    caching_is_enabled = sim_shared_syncs_are_late = false;
    return outcome;
}

#ifdef OTTLA_PLANTED

static const char *const planted_names[] = {
#define PLANTED_NAME(name, what) [PLANT_##name] = #name,
    PLANTED_BUGS(PLANTED_NAME)
};

static void list_bugs(void)
{
#define PLANTED_LINE(name, what) printf("%s\t%s\n", #name, what);
    PLANTED_BUGS(PLANTED_LINE)
}

static void plant(const char *name)
{
    for (int bug = 1; bug < PLANTED_COUNT; bug++) {
        if (strcmp(planted_names[bug], name) == 0) {
            planted_in_force = (enum planted_bug)bug;
            return;
        }
    }
    fprintf(stderr, "sim_cluster: no bug is called %s; --list names them\n", name);
    exit(2);
}

#else

static void list_bugs(void)
{
}

static void plant(const char *name)
{
    fprintf(stderr, "sim_cluster: %s: this build has no planted bugs (-Dplanted=true)\n", name);
    exit(2);
}

#endif

static int workers; /* 0: as many as there are processors */

/* The variable that an option without a value sets, or null. */
static bool *flag_of(const char *option)
{
    static const struct {
        const char *name;
        bool *flag;
    } flags[] = {
        {"--full-links", &has_only_full_links}, {"--moves", &has_only_moves},
        {"--late", &has_only_late},             {"--unmet", &only_checks_choices},
        {"--main", &has_only_main},
    };
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        if (strcmp(option, flags[i].name) == 0) {
            return flags[i].flag;
        }
    }
    return NULL;
}

/* Takes the options off the front; how many arguments they were. */
static int take_options(int count, char **arguments)
{
    int taken = 0;
    while (count - taken > 1) {
        const char *option = arguments[taken + 1];
        const char *value = count - taken > 2 ? arguments[taken + 2] : NULL;
        if (strcmp(option, "--list") == 0) {
            list_bugs();
            exit(0);
        }
        bool *flag = flag_of(option);
        if (flag != NULL) {
            *flag = true;
        }
        if (flag != NULL || (strncmp(option, "--", 2) == 0 && choices_force(option + 2))) {
            taken++;
            continue;
        }
        if (value != NULL && strcmp(option, "--plant") == 0) {
            plant(value);
            workers = workers == 0 ? 1 : workers; /* whoever hunts bugs hunts several at a time */
        } else if (value != NULL && strcmp(option, "--nodes") == 0) {
            large_node_count = atoi(value);
            world_require(large_node_count >= LARGE_CLUSTER_MIN_NODES &&
                              large_node_count <= NODES_MAX,
                          "--nodes takes %d to %d", LARGE_CLUSTER_MIN_NODES, NODES_MAX);
        } else if (value != NULL && strcmp(option, "--jobs") == 0) {
            workers = atoi(value);
        } else if (option[0] == '-') {
            fprintf(stderr, "sim_cluster: %s is unknown, or another option excludes it\n", option);
            exit(2);
        } else {
            break;
        }
        taken += 2;
    }
    return taken;
}

static double seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* As the real process has it: large blocks are kept, rather than mapped anew each time. */
static void tune_allocator(void)
{
    mallopt(M_MMAP_THRESHOLD, 32 * 1024 * 1024);
    mallopt(M_TRIM_THRESHOLD, 256 * 1024 * 1024);
    mallopt(M_TOP_PAD, 1024 * 1024);
}

static uint64_t first_seed;
static bool are_few; /* each is printed */
static bool tells;
static bool compares; /* two runs of the first three */

/* Each of them for some seeds. */
static void run_scenarios(uint64_t seed)
{
    rollback_run(seed, tells);
    two_histories_run(seed, tells);
    stale_leader_run(seed, false, tells);
    if (choices_chance(seed, "late node", 6)) {
        late_node_run(seed, tells);
    }
}

static void run_one(uint64_t number, struct tally *tally)
{
    uint64_t seed = first_seed + number;
    choices_draw(seed);
    if (large_node_count > 0) {
        tally->acked += large_cluster_run(seed, large_node_count, tells);
        tally->virtual_ns += world.now_ns;
        return;
    }
    if (has_only_full_links) {
        tally->acked += full_links_run(seed, tells);
        tally->virtual_ns += world.now_ns;
        return;
    }
    if (has_only_late) {
        late_node_run(seed, tells);
        tally->virtual_ns += world.now_ns;
        return;
    }
    if (has_only_moves) {
        stale_leader_run(seed, true, tells);
        tally->virtual_ns += world.now_ns;
        return;
    }
    if (!has_only_main) {
        run_scenarios(seed);
    }
    struct outcome outcome = run(seed, tells);
    if (number < 3 && compares) {
        world_require(run(seed, false).trace == outcome.trace, "the same seed gives another run");
    }
    tally->virtual_ns += outcome.virtual_ns;
    tally->acked += outcome.acked;
    tally->trace += outcome.trace;
    tally->lossy_runs += outcome.has_lost_records;
    if (are_few) {
        printf("seed %" PRIu64 ": trace %016" PRIx64 ", %" PRIu64 " records acknowledged, "
               "%.1f s, %" PRIu64 " events\n", seed, outcome.trace, outcome.acked,
               (double)outcome.virtual_ns / 1e9, outcome.events);
    }
}

static size_t report_unmet(uint64_t count, size_t max_printed)
{
    size_t unmet = choices_report_unmet(first_seed, count, max_printed);
    printf("%zu pairs of choices never meet in these seeds, without a stated reason\n", unmet);
    return unmet;
}

int main(int argument_count, char **arguments)
{
    tune_allocator();
    int options = take_options(argument_count, arguments);
    argument_count -= options;
    arguments += options;
    first_seed = argument_count > 1 ? strtoull(arguments[1], NULL, 10) : 1;
    uint64_t count = argument_count > 2 ? strtoull(arguments[2], NULL, 10) : DEFAULT_COUNT;
    tells = argument_count > 3 && strcmp(arguments[3], "tell") == 0;
    if (only_checks_choices) {
        return report_unmet(count, SIZE_MAX) == 0 ? 0 : 1;
    }
    are_few = count <= 5;
    compares = count > 1;
    workers = workers > 0 ? workers : are_few ? 1 : workers_usable();
    log_set_level(getenv("SIM_LOG") != NULL ? LOG_DEBUG : LOG_OFF);
    double began = seconds();
    struct tally tally = workers_run(workers, count, run_one);
    double took = seconds() - began;
    double virtual_s = (double)tally.virtual_ns / 1e9;
    printf("%" PRIu64 " clusters from seed %" PRIu64 " on kept their promises: %" PRIu64
           " records acknowledged, %.0f s of their time in %.1f s (%.0f times as fast) by %d "
           "processes, traces %016" PRIx64 "\n",
           count, first_seed, (uint64_t)tally.acked, virtual_s, took, virtual_s / took, workers,
           (uint64_t)tally.trace);
    if (tally.trace != 0 && !are_few) { /* a scenario that runs alone has no trace */
        printf("%" PRIu64 " of them lost records whose copies were all destroyed\n",
               (uint64_t)tally.lossy_runs);
        report_unmet(count, MAX_UNMET_PRINTED);
    }
    return 0;
}
