/* One event loop with its thread (architecture: threads).
 *
 * A shard owns connections and partition groups; nothing else touches them. Work for another shard
 * is mail. Callbacks run to the end and never block.
 *
 * Each phase of a turn gives clients one time slice. Their further work is postponed, so that other
 * nodes, timers and the tick are served in every turn, whatever the load. Requests that may be
 * expensive wait in a second queue, so that routine ones pass them.
 */
#ifndef OTTLA_BROKER_NET_SHARD_H
#define OTTLA_BROKER_NET_SHARD_H

#include <event2/event.h>
#include <event2/event_struct.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/status.h"
#include "broker/net/mailbox.h"
#include "broker/net/shard_counters.h"
#include "broker/net/shard_map.h"
#include "broker/node.h"

struct shard {
    int number;
    struct broker *broker;       /* the process; not owned */
    struct event_base *base;
    struct mailbox mailbox;
    atomic_bool asleep;          /* or about to be: who sends mail has to wake it */
    int wake_fd;
    struct event *wake_event;
    struct event *tick_event;
    pthread_t thread;
    uint64_t work;               /* counts mail and requests: whether there was any since a tick */
    uint64_t work_at_tick;
    bool slow_ticks;
    bool keeps_time;             /* ticks stay fast though nothing happens */
    bool is_in_quota_span;       /* broker/request/request_quota.h */
    bool started;
    bool stopping;
    bool handing_over;           /* others are asked to lead the groups of this shard */
    uint64_t drain_ms;           /* others lead: when clients' connections were first ended */
    struct mail stop_mail;
    bool stop_asked;
    bool stop_begun;             /* what is dirty was handed to be written; then the loop may end */
    struct list after;           /* struct shard_task: run when the current callbacks are done */
    struct list background;      /* struct shard_task: long work, a step at each turn */
    struct list postponed;       /* struct shard_task: clients' work that missed its time slice */
    struct list queued;          /* likewise, if it may be expensive: it has a slice of its own */
    uint64_t slice_end_ms;       /* 0: this phase has not started its time slice */
    void (*tick)(struct shard *shard);
    struct connections *connections; /* broker/net/connection.h */
    struct metadata_cache *metadata; /* broker/metadata/cache/metadata_cache.h */
    struct replicas *replicas;       /* broker/replica/replicas.h */
    struct topic_traffic *traffic;   /* broker/diagnostics/topic_traffic.h; a hash table */
    struct fetch_sessions *sessions; /* broker/api/records/fetch_session.h */
    struct peers *peers;             /* broker/peer/peers.h: links to the other nodes */
    struct controller_calls *controller_calls; /* broker/quorum/controller_call.h */
    struct producer_ids *producer_ids; /* broker/api/records/producer_ids.h */
    struct coordinators *coordinators; /* broker/coordinator/runtime.h */
    struct validator *validator;     /* broker/api/records/validation.h */
    struct fetch_converter *converter; /* broker/api/legacy/fetch_conversion.h; null until used */
    struct consumption_writer *consumption; /* features/consumption/writer.h; null until used */
    struct share_shard *share;       /* features/queues/shard_state.h */
    struct share_calls *share_calls; /* broker/share_state/state_call.h */
    struct rewinds *rewinds;          /* broker/rewind/rewinds.h; null until used */
    struct retention_poll *retention; /* broker/retention/group_poll.h; null until used */
    struct group_watch *group_watch; /* broker/api/groups/group_watch.h; null until used */
    struct unread_offsets *unread_offsets; /* likewise, of unread_offsets.h there */
    struct gap_watch *gap_watch;           /* likewise, of gap_watch.h there */
    struct metadata_update *update;  /* broker/quorum/metadata_rounds.c: the round in progress */
    bool requests_grants;            /* a PeerGrant of this shard is in flight */
    struct acl_cache *acl_cache;     /* broker/authorizer/acl_cache.h */
    struct shard_health health;
    struct shard_counters counters;
};

/* Something to be done once at the end of this turn of the loop, however often it is asked for:
 * flushing a connection, submitting a group's entries. */
struct shard_task {
    struct list_link link;
    void (*run)(struct shard_task *task);
};

/* Something to be done once after a while. Lives in its owner; zeroed: not set. */
struct shard_timer {
    struct shard *shard;
    void (*run)(struct shard_timer *timer);
    struct event event;
    bool set;
};

/* Makes the loop, without a thread yet. `tick` runs every SHARD_TICK_MS, and every SHARD_IDLE_MS
 * while there is nothing to do. STATUS_IO when the
 * system has no descriptors left. */
MUST_USE enum status shard_open(struct shard *shard, int number, struct broker *broker,
                                void (*tick)(struct shard *shard));

/* Starts the thread. */
MUST_USE enum status shard_start(struct shard *shard);

/* Whether the loop has begun a turn since the last call, or does not run. If not, it is woken, so
 * an idle one has by the next call. From one other thread. */
bool shard_has_turned(struct shard *shard);

/* Hands mail to the shard, from any thread; the shard owns it from now on. */
void shard_post(struct shard *shard, struct mail *mail);

/* Like shard_post, for a message that each request causes. A shard holds such messages until the
 * end of its turn, and then wakes each receiver once. They keep their order for each receiver, and
 * no later shard_post of the thread overtakes them. */
void shard_post_batched(struct shard *shard, struct mail *mail);

/* For other threads than shards: holds what shard_post_batched gets until shard_batch_end. */
void shard_batch_begin(void);

/* Delivers the held messages. */
void shard_batch_end(void);

/* Runs the task at the end of this turn of the loop. Only from the shard's own thread. */
void shard_defer(struct shard *shard, struct shard_task *task);

/* Runs the task once in the next turn, after what is waiting; the loop does not sleep meanwhile.
 * For long work in steps: a step asks for the next. To cancel, take the task off its list. */
void shard_background(struct shard *shard, struct shard_task *task);

/* Whether this phase of the turn has used up its time slice, which starts with the first call.
 * Only from the shard's own thread. */
bool shard_slice_is_over(struct shard *shard);

/* The rule for clients' work: false if it may run now. Otherwise the task runs in a later time
 * slice, in the order of arrival. To cancel, take the task off its list. */
static inline bool shard_postpones(struct shard *shard, struct shard_task *task)
{
    bool is_over = shard_slice_is_over(shard);
    if (is_over && !list_contains(&task->link)) {
        list_push_back(&shard->postponed, &task->link);
    }
    return is_over;
}

/* Whether any work of clients waits for a time slice. */
static inline bool shard_has_waiting_work(const struct shard *shard)
{
    return !list_is_empty(&shard->postponed) || !list_is_empty(&shard->queued);
}

/* From now on somebody needs every tick at its time, or nobody does. Only from the shard's own
 * thread. */
void shard_keep_time(struct shard *shard, bool on);

/* Runs `run` on the shard after `wait_ms`; a timer that is set is set anew. Only from the shard's
 * own thread, or before it runs. */
void shard_timer_set(struct shard *shard, struct shard_timer *timer, uint64_t wait_ms);

/* The timer will not run; nothing when it is not set. */
void shard_timer_stop(struct shard_timer *timer);

/* Ends the loop after the present turn; only from the shard's own thread. */
void shard_stop(struct shard *shard);

/* Waits for the thread to end. */
void shard_join(struct shard *shard);

/* After the thread has ended: runs the mail and tasks that are left. Returns whether there were. */
bool shard_run_pending(struct shard *shard);

/* Releases the loop. Its connections and groups must be gone. */
void shard_close(struct shard *shard);

/* Where the partition group lives. */
static inline struct shard *broker_shard_of(const struct broker *broker, uint64_t group)
{
    return &broker->shards[shard_map_of(group, (unsigned)broker->shard_count)];
}

enum { SHARD_TICK_MS = 50, SHARD_IDLE_MS = 250, SHARD_SLICE_MS = 10 };

#endif
