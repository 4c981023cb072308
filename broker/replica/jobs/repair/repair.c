/* Groups are closed only from the tick, never from a callback of a link or the log writer.
 *
 * No copy fits if the replicas have compacted the range differently, the range exceeds 128 MiB,
 * or the segment has hard links. After a corrupt journal record a replica keeps its logs, and
 * gives up only its Raft state.
 *
 * An offline replica applies no membership change, so it takes the voters from the metadata or
 * from quorum.voters. If no leader contacts it within a second, it sends PeerConfirm, which
 * wakes a quiesced one. */
#include "broker/replica/jobs/repair/repair.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/grants/superseded.h"
#include "broker/replica/recovery/group_reopen.h"
#include "broker/replica/jobs/repair/patch.h"
#include "broker/replica/jobs/repair/source_check.h"
#include "io/clock.h"
#include "io/problems.h"
#include "storage/verify/log_repair.h"

/* A source check may read whole logs, so a failed one is followed by a pause of some times its
 * duration. A patch holds its range in memory, so few run at once. */
enum { MIN_BACKOFF_MS = 100, MAX_BACKOFF_MS = 3000, CHECK_PAUSE_FACTOR = 10, MAX_RUNNING = 4 };

struct repair {
    struct list_link link;
    struct group *group;
    struct patch *patch;
    struct source_check *check;
    enum repair_action action;
    uint64_t next_ms;
    uint64_t backoff_ms;
    uint64_t check_started_ms;
    uint64_t next_check_ms;
    bool has_tried;
    uint64_t next_report_ms;
};

struct repairs {
    struct list list;
    size_t count;
    uint64_t seen_corruptions;
};

static struct repair *find_repair(const struct group *group)
{
    const struct repairs *repairs = group->shard->replicas->repairs;
    for (struct list_link *link = repairs == NULL ? NULL : list_first(&repairs->list); link != NULL;
         link = list_next(&repairs->list, link)) {
        if (container_of(link, struct repair, link)->group == group) {
            return container_of(link, struct repair, link);
        }
    }
    return NULL;
}

static struct repairs *repairs_of(struct replicas *replicas)
{
    if (replicas->repairs == NULL) {
        replicas->repairs = memory_new_zero(1, sizeof *replicas->repairs);
        list_init(&replicas->repairs->list);
    }
    return replicas->repairs;
}

static void add_repair(struct group *group)
{
    assert(!group_is_closed(group));
    struct repairs *repairs = repairs_of(group->shard->replicas);
    if (find_repair(group) == NULL) {
        struct repair *repair = memory_new_zero(1, sizeof *repair);
        repair->group = group;
        list_push_back(&repairs->list, &repair->link);
        repairs->count++;
    }
}

void repair_offline_group(struct group *group)
{
    assert(!group_is_online(group));
    add_repair(group);
}

void repair_end(struct group *group)
{
    struct repair *repair = find_repair(group);
    if (repair == NULL) {
        return;
    }
    if (repair->patch != NULL) {
        patch_cancel(repair->patch);
    }
    if (repair->check != NULL) {
        source_check_cancel(repair->check);
    }
    list_remove(&repair->link);
    group->shard->replicas->repairs->count--;
    problem_clear(PROBLEM_CORRUPT_REPLICA, group);
    free(repair);
}

void repair_free(struct replicas *replicas)
{
    assert(repair_count(replicas) == 0);
    free(replicas->repairs);
    replicas->repairs = NULL;
}

size_t repair_count(const struct replicas *replicas)
{
    return replicas->repairs == NULL ? 0 : replicas->repairs->count;
}

enum repair_action repair_action_of(const struct group *group)
{
    const struct repair *repair = find_repair(group);
    return repair == NULL || raft_role(group->raft) == RAFT_LEADER ? REPAIR_WAIT : repair->action;
}

bool repair_has_corruption(const struct group *group)
{
    struct log_corruption range;
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            if (at->log != NULL && log_find_corruption(at->log, 0, &range)) {
                return true;
            }
        }
    }
    return false;
}

/* Corrupt ranges in the logs of an offline replica are patched once it is online again. */
static bool keeps_logs(const struct group *group)
{
    bool keeps = group_is_offline(group) && group_failure(group) == STATUS_CORRUPT;
    for (int32_t i = 0; i < group->partition_count; i++) {
        keeps = keeps && !group->partitions[i]->damaged;
    }
    return keeps;
}

static void back_off(struct repair *repair)
{
    repair->backoff_ms = repair->backoff_ms == 0 ? MIN_BACKOFF_MS : repair->backoff_ms * 2;
    repair->backoff_ms = repair->backoff_ms < MAX_BACKOFF_MS ? repair->backoff_ms : MAX_BACKOFF_MS;
    repair->next_ms = clock_monotonic_ms() + repair->backoff_ms;
    if (repair->backoff_ms == MAX_BACKOFF_MS) {
        problem_note(
            PROBLEM_CORRUPT_NO_COPY, ABOUT_GROUP(repair->group),
            "Cannot repair the replica of %s yet: no good copy is available on other nodes. It "
            "keeps its data; retrying.",
            GROUP_LABEL(repair->group));
    }
}

static void checked(void *context, bool has_sources)
{
    struct repair *repair = context;
    struct group *group = repair->group;
    uint64_t now_ms = clock_monotonic_ms();
    /* After an unclean election the leader may lack its records, or have others in their place. */
    bool may_be_only_copy =
        group->topic != NULL && !group_is_online(group) && (!has_sources || !keeps_logs(group));
    if ((may_be_only_copy && superseded_keep(group)) || !has_sources) {
        repair->next_check_ms = now_ms + (now_ms - repair->check_started_ms) * CHECK_PAUSE_FACTOR;
        back_off(repair);
        return;
    }
    repair->action = keeps_logs(group) ? REPAIR_RESET_RAFT : REPAIR_RESET_ALL;
    log_warn("replica",
             "Other nodes have good copies of %s. Discarding %s and recovering from the leader.",
             GROUP_LABEL(group),
             repair->action == REPAIR_RESET_ALL ? "the corrupt replica" : "its journal records");
}

static void check_sources(struct repair *repair)
{
    assert(repair->patch == NULL && repair->check == NULL);
    struct group *group = repair->group;
    repair->check_started_ms = clock_monotonic_ms();
    if (repair->check_started_ms < repair->next_check_ms || !source_check_is_possible(group)) {
        back_off(repair);
        return;
    }
    source_check_start(group, keeps_logs(group), &repair->check, checked, repair);
}

static void patched(void *context, struct patch_result result)
{
    struct repair *repair = context;
    struct group *group = repair->group;
    if (result.has_repaired || !group_is_online(group)) {
        repair->backoff_ms = 0;
    } else if (result.has_misfit) {
        unread_log(group, STATUS_CORRUPT);
        check_sources(repair);
    } else {
        back_off(repair);
    }
}

void repair_reset(struct group *group)
{
    bool keeps = repair_action_of(group) == REPAIR_RESET_RAFT;
    group_reopen(group, (struct reopening){keeps ? REOPEN_KEEP_LOGS : REOPEN_KEEP_NOTHING});
}

static bool is_offline(const struct group *group)
{
    return group_is_offline_for(group, OFFLINE_CORRUPT);
}

/* The checkpoint of an offline replica may be from a time when it was the only one. */
static bool has_other_replicas(const struct group *group)
{
    const struct partition_group *place = group_place(group);
    return group_is_replicated(group) ||
           (is_offline(group) && place != NULL && place->replica_count > 1);
}

static bool needs_repair(const struct group *group)
{
    return is_offline(group) || (group_is_online(group) && repair_has_corruption(group));
}

static void advance(struct repair *repair, uint64_t now_ms)
{
    assert(!group_is_closed(repair->group));
    assert(repair->patch == NULL && repair->check == NULL);
    struct group *group = repair->group;
    if (repair->action != REPAIR_WAIT && raft_role(group->raft) == RAFT_LEADER) {
        repair->action = REPAIR_WAIT;
    } else if (repair->action != REPAIR_WAIT) {
        /* An offline replica may be spilling its journal records. */
        if (group->topic != NULL && (group_is_online(group) || group->io_pending == 0)) {
            repair_reset(group);
        }
    } else if (now_ms < repair->next_ms || !has_other_replicas(group)) {
        return;
    } else if (is_offline(group)) {
        check_sources(repair);
    } else {
        /* Later transfers follow failed reads, so that replicas without a good copy do not pass the
         * leadership around for nothing. */
        if (!repair->has_tried || group->topic == NULL) {
            unread_log(group, STATUS_CORRUPT);
        }
        repair->has_tried = true;
        patch_start(group, &repair->patch, patched, repair);
    }
}

static void notice_corruption(struct replicas *replicas)
{
    struct log_shard_stats stats;
    replicas_read_log_stats(replicas, &stats);
    if (stats.corruptions == 0 || stats.corruptions == repairs_of(replicas)->seen_corruptions) {
        return;
    }
    replicas->repairs->seen_corruptions = stats.corruptions;
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        if (repair_has_corruption(group)) {
            add_repair(group);
        }
    }
}

static bool is_running(const struct repair *repair)
{
    return repair->patch != NULL || repair->check != NULL;
}

void repair_end_finished(struct replicas *replicas)
{
    if (repair_count(replicas) == 0) {
        return;
    }
    struct list *list = &replicas->repairs->list;
    struct list_link *next;
    for (struct list_link *link = list_first(list); link != NULL; link = next) {
        struct repair *repair = container_of(link, struct repair, link);
        next = list_next(list, link);
        if (!is_running(repair) && !needs_repair(repair->group)) {
            list_remove(link);
            replicas->repairs->count--;
            problem_clear(PROBLEM_CORRUPT_REPLICA, repair->group);
            free(repair);
        }
    }
}

static void report(struct repair *repair, uint64_t now_ms)
{
    const struct group *group = repair->group;
    if (now_ms >= repair->next_report_ms) {
        repair->next_report_ms = now_ms + MAX_BACKOFF_MS;
        problem_hold(PROBLEM_CORRUPT_REPLICA, ABOUT_GROUP(group),
                     "The replica of %s is corrupt, and %s.", GROUP_LABEL(group),
                     has_other_replicas(group) ? "is not repaired yet" : "is the only one");
    }
}

void repair_tick(struct replicas *replicas, uint64_t now_ms)
{
    notice_corruption(replicas);
    if (repair_count(replicas) == 0 || replicas_journals_closed(replicas) || replicas->is_closing) {
        return;
    }
    struct list *list = &replicas->repairs->list;
    size_t running = 0;
    for (struct list_link *link = list_first(list); link != NULL; link = list_next(list, link)) {
        running += is_running(container_of(link, struct repair, link)) ? 1 : 0;
    }
    /* Rotating gives every repair its turn, and lets a step end its own. */
    for (size_t i = replicas->repairs->count; i > 0 && running < MAX_RUNNING; i--) {
        struct list_link *link = list_pop_front(list);
        if (link == NULL) {
            break;
        }
        struct repair *repair = container_of(link, struct repair, link);
        assert(list->head.previous != NULL);
        list_push_back(list, link);
        report(repair, now_ms);
        if (!is_running(repair) && !claims_must_wait(&repair->group->claims, CLAIM_REPAIR)) {
            advance(repair, now_ms);
            link = list_last(list);
            running += link != NULL && is_running(container_of(link, struct repair, link)) ? 1 : 0;
        }
    }
}
