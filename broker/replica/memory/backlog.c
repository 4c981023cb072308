/* Admission to a follower's backlog. The longer a partition group has waited, the more of the share
 * it may use, so the busy ones cannot starve it.
 *
 * Near the limit a follower first pauses its catch-ups, and then drops appends. */
#include "broker/replica/memory/backlog.h"

#include "base/memory.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/memory/replay_limit.h"
#include "io/clock.h"
#include "storage/space/disk_space.h"

/* The fractions of the share that are available without waiting. A wait of HALF_WAY_MS adds half of
 * the rest. */
#define APPEND_FRACTION 0.75
#define CATCH_UP_FRACTION 0.5
enum { HALF_WAY_MS = 2000, MUCH_LARGER = 32 };

void backlog_count_unwritten(struct shard_dir *dir)
{
    int64_t bytes = (int64_t)log_shard_excess_bytes(dir->logs);
    memory_usage_add(&dir->backlog, bytes - dir->excess_bytes);
    dir->excess_bytes = bytes;
}

/* On a full disk the backlog may wait for an entry that deletes records. Leaders send such a
 * follower no new records (space/full_disk.h). */
static bool is_exempt(const struct group *group)
{
    return group->topic == NULL || group->dir->is_detached ||
           disk_space_is_full(group->dir->data->disk_space);
}

static bool has_room(struct group *group, double fraction)
{
    if (group->backlog.is_waiting) {
        double waited_ms = (double)(clock_monotonic_ms() - group->backlog.waiting_since_ms);
        fraction += (1 - fraction) * waited_ms / (waited_ms + HALF_WAY_MS);
    }
    backlog_count_unwritten(group->dir);
    return (!memory_usage_exceeds(&group->dir->backlog, fraction) &&
            !replay_limit_is_reached(group->dir)) ||
           is_exempt(group);
}

static bool admit(struct group *group, double fraction)
{
    bool is_admitted = has_room(group, fraction);
    if (!is_admitted && !group->backlog.is_waiting) {
        group->backlog.waiting_since_ms = clock_monotonic_ms();
    }
    group->backlog.is_waiting = !is_admitted;
    return is_admitted;
}

bool backlog_admits_read(struct group *group)
{
    return admit(group, CATCH_UP_FRACTION);
}

/* A directory that is behind runs one catch-up at a time on each shard. Another still starts if
 * it lacks under 1/MUCH_LARGER of the offsets that each running one lacks. */
static bool blocks_catch_up(const struct group *group)
{
    const struct list *running = &group->dir->catch_ups;
    if (!memory_usage_exceeds(&group->dir->backlog, CATCH_UP_FRACTION) || is_exempt(group)) {
        return false;
    }
    for (struct list_link *at = list_first(running); at != NULL; at = list_next(running, at)) {
        int64_t lacking = container_of(at, struct group_backlog, link)->lacking;
        if (lacking / MUCH_LARGER <= group->backlog.lacking) {
            return true;
        }
    }
    return false;
}

bool backlog_begin_catch_up(struct group *group, int64_t lacking)
{
    group->backlog.lacking = lacking;
    group->backlog.awaits_catch_up = blocks_catch_up(group);
    if (!group->backlog.awaits_catch_up) {
        list_push_back(&group->dir->catch_ups, &group->backlog.link);
    }
    return !group->backlog.awaits_catch_up;
}

void backlog_end_catch_up(struct group *group)
{
    list_remove(&group->backlog.link);
}

bool backlog_blocks_appends(struct group *group)
{
    return (group->backlog.is_waiting && !has_room(group, APPEND_FRACTION)) ||
           (group->backlog.awaits_catch_up && blocks_catch_up(group));
}

/* An append after a gap adds nothing: Raft rejects it, which stops the leader's pipeline. */
static bool adds_records(const struct group *group, const struct raft_message *message)
{
    uint64_t last = raft_last_index(group->raft);
    if (message->kind != RAFT_APPEND || message->index > last) {
        return false;
    }
    for (uint64_t i = last - message->index; i < message->entry_count; i++) {
        if (message->entries[i].kind == RAFT_ENTRY_DATA) {
            return true;
        }
    }
    return false;
}

static void deliver(struct group *group, const struct raft_message *message)
{
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

static void deliver_copy(struct group *group, const struct raft_message *message)
{
    struct raft_message copy = *message;
    struct raft_entry *entries = memory_new(message->entry_count * sizeof *entries);
    for (size_t i = 0; i < message->entry_count; i++) {
        struct view payload = slice_view(message->entries[i].payload);
        entries[i] = message->entries[i];
        entries[i].payload = slice_of(block_copy(payload), 0, payload.length);
    }
    copy.entries = entries;
    deliver(group, &copy);
    for (size_t i = 0; i < message->entry_count; i++) {
        block_unref(entries[i].payload.block);
    }
    memory_free(entries);
}

/* An entry keeps its whole frame in memory, with the dropped appends and the entries for faster
 * disks. So entries that are likely to wait long are copied. */
void backlog_receive(struct group *group, const struct raft_message *message)
{
    bool has_waited = group->backlog.is_waiting;
    if (!adds_records(group, message)) {
        deliver(group, message);
    } else if (admit(group, APPEND_FRACTION)) {
        bool is_behind =
            has_waited || memory_usage_exceeds(&group->dir->backlog, CATCH_UP_FRACTION);
        (is_behind ? deliver_copy : deliver)(group, message);
    }
}
