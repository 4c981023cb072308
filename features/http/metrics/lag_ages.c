/* Each leader, which may be this node, has one DescribeAges in flight. The ages that are not known
 * at the deadline are left out; the leaders' caches let the next scrape get further. */
#include "features/http/metrics/lag_ages.h"

#include "features/http/metrics/snapshot.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "messages/api_keys.h"
#include "messages/steering.h"
#include "protocol/steering.h"

enum { TIMEOUT_MS = 2000 };

struct lagging {
    struct lagging *next;
    const struct topic_image *topic;
    struct committed_offset *committed;
};

struct age_call {
    struct node_call call;
    struct age_call *next;
    struct snapshot *snapshot;
    struct shard_task resume;
    struct lagging *waiting; /* those of the request in flight come first */
    int32_t sent_count;
    uint64_t deadline_ms;
};

static void send_next(struct age_call *call)
{
    struct describe_ages_request_offset offsets[AGES_MAX_OFFSETS];
    struct broker *broker = call->snapshot->broker;
    if (call->waiting == NULL || clock_monotonic_ms() >= call->deadline_ms) {
        snapshot_part_done(call->snapshot);
        return;
    }
    call->sent_count = 0;
    for (const struct lagging *at = call->waiting;
         at != NULL && call->sent_count < AGES_MAX_OFFSETS; at = at->next) {
        offsets[call->sent_count++] = (struct describe_ages_request_offset){
            at->topic->name, at->committed->partition, at->committed->offset};
    }
    node_call(&broker->shards[0], &call->call,
              &(struct describe_ages_request){offsets, call->sent_count});
}

static void resume(struct shard_task *task)
{
    send_next(container_of(task, struct age_call, resume));
}

/* The next request waits for the next turn of the loop, so that clients are served in between. */
static void responded(struct node_call *base, const void *message)
{
    struct age_call *call = container_of(base, struct age_call, call);
    const struct describe_ages_response *response = message;
    if (response == NULL || response->ages_count != call->sent_count ||
        atomic_load(&call->snapshot->broker->closing)) {
        snapshot_part_done(call->snapshot);
        return;
    }
    for (int32_t i = 0; i < call->sent_count; i++) {
        call->waiting->committed->age_ms = response->ages[i].age_ms;
        call->waiting = call->waiting->next;
    }
    shard_background(&call->snapshot->broker->shards[0], &call->resume);
}

static struct age_call *call_to(struct snapshot *snapshot, int32_t leader)
{
    struct age_call *call = snapshot->age_calls;
    while (call != NULL && call->call.node != leader) {
        call = call->next;
    }
    if (call == NULL) {
        call = snapshot_take(snapshot, 1, sizeof *call);
        *call = (struct age_call){.call = {leader, API_DESCRIBE_AGES, 0, TIMEOUT_MS, responded},
                                  .next = snapshot->age_calls,
                                  .snapshot = snapshot,
                                  .resume.run = resume,
                                  .deadline_ms = clock_monotonic_ms() + TIMEOUT_MS};
        snapshot->age_calls = call;
    }
    return call;
}

static void add_topic(struct snapshot *snapshot, struct consumed_topic *consumed)
{
    for (size_t i = 0; i < consumed->count; i++) {
        struct committed_offset *committed = &consumed->offsets[i];
        const struct partition_sample *sample = &consumed->topic->partitions[committed->partition];
        if (sample->has_end && committed->offset >= sample->end_offset) {
            committed->age_ms = 0;
        } else if (sample->has_end) {
            struct age_call *call = call_to(
                snapshot, topic_sample_group(consumed->topic, committed->partition)->leader);
            struct lagging *lagging = snapshot_take(snapshot, 1, sizeof *lagging);
            *lagging = (struct lagging){call->waiting, consumed->topic->image, committed};
            call->waiting = lagging;
        }
    }
}

static bool start_calls(struct shard_job *job)
{
    for (struct age_call *call = job->snapshot->age_calls; call != NULL; call = call->next) {
        atomic_fetch_add(&job->snapshot->pending, 1);
        send_next(call);
    }
    return false;
}

bool lag_ages_request(struct snapshot *snapshot)
{
    for (int i = 0; i < snapshot->shard_count; i++) {
        const struct consumer_sample *consumer = snapshot->shards[i].consumers;
        for (; consumer != NULL; consumer = consumer->next) {
            for (struct consumed_topic *at = consumer->topics; at != NULL; at = at->next) {
                add_topic(snapshot, at);
            }
        }
    }
    if (snapshot->age_calls == NULL) {
        return false;
    }
    atomic_store(&snapshot->pending, 1);
    snapshot_start_job(snapshot, &snapshot->first_shard_job, &snapshot->broker->shards[0],
                       start_calls);
    return true;
}
