/* Legs travel as mail; each counts its parts down and comes home with the last one. */
#include "broker/request/fan_out.h"

#include <assert.h>

#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/replica/replicas.h"
#include "broker/request/request_quota.h"
#include "io/work_watch.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "protocol/api_table.h"

struct fan_leg {
    union {
        struct mail mail;
        struct shard_task task; /* while it is postponed */
    };
    struct fan_out *fan;
    struct part *resumed; /* where it goes on in the next time slice */
    struct part *first;
    struct part **end;
    unsigned parts_open;
};

struct fan_out *fan_out_begin(struct request *request,
                              void (*run)(struct shard *shard, struct part *part),
                              void (*done)(struct request *request))
{
    assert(run != NULL && done != NULL);
    int shard_count = request->home->broker->shard_count;
    struct fan_out *fan = request_take(request, 1, sizeof *fan);
    fan->request = request;
    fan->shard_count = shard_count;
    fan->legs = request_take(request, (size_t)shard_count, sizeof *fan->legs);
    fan_out_reset(fan, run, done);
    return fan;
}

void fan_out_reset(struct fan_out *fan, void (*run)(struct shard *shard, struct part *part),
                   void (*done)(struct request *request))
{
    assert(fan->legs_away == 0);
    fan->run = run;
    fan->done = done;
    for (int i = 0; i < fan->shard_count; i++) {
        struct fan_leg *leg = &fan->legs[i];
        assert(leg->parts_open == 0);
        leg->fan = fan;
        leg->first = NULL;
        leg->end = &leg->first;
    }
}

void fan_out_add(struct fan_out *fan, struct part *part, const struct topic_image *topic,
                 int32_t partition)
{
    part->topic_id = topic->id;
    part->partition = partition;
    fan_out_add_group(fan, part, topic_image_group(topic, partition)->id);
}

void fan_out_add_group(struct fan_out *fan, struct part *part, uint64_t group_id)
{
    assert(fan->legs_away == 0);
    struct fan_leg *leg = &fan->legs[shard_map_of(group_id, (unsigned)fan->shard_count)];
    part->leg = leg;
    part->next = NULL;
    part->group_id = group_id;
    *leg->end = part;
    leg->end = &part->next;
    leg->parts_open++;
}

struct fan_out *fan_out_to_shards(struct request *request, size_t part_bytes,
                                  void (*run)(struct shard *shard, struct part *part),
                                  void (*done)(struct request *request))
{
    struct fan_out *fan = fan_out_begin(request, run, done);
    char *parts = request_take(request, (size_t)fan->shard_count, part_bytes);
    request->state = parts;
    for (int i = 0; i < fan->shard_count; i++) {
        /* Shard i owns the partition group of id i. */
        fan_out_add_group(fan, (void *)(parts + (size_t)i * part_bytes), (uint64_t)i);
    }
    return fan;
}

static struct shard *shard_of(const struct fan_leg *leg)
{
    return &leg->fan->request->home->broker->shards[leg - leg->fan->legs];
}

struct shard *part_shard(const struct part *part)
{
    return shard_of(part->leg);
}

/* Only a client's read waits for a time slice, because changes must keep their order. */
static bool is_postponed(struct shard *shard, struct fan_leg *leg,
                         void (*run)(struct shard_task *task))
{
    const struct request *request = leg->fan->request;
    if (request->api_key == API_PRODUCE || !shard_slice_is_over(shard) ||
        request->connection == NULL || api_is_for_peers(request->api_key) ||
        shard->broker->dispatcher->changes_state(request)) {
        return false;
    }
    leg->task = (struct shard_task){.run = run};
    list_push_back(request->api_key == API_FETCH ? &shard->postponed : &shard->queued,
                   &leg->task.link);
    return true;
}

static void end_leg(struct shard_task *task)
{
    struct fan_out *fan = container_of(task, struct fan_leg, task)->fan;
    assert(fan->legs_away > 0);
    if (--fan->legs_away == 0) {
        fan->done(fan->request);
    }
}

static void leg_home(struct shard *shard, struct mail *mail)
{
    struct fan_leg *leg = container_of(mail, struct fan_leg, mail);
    assert(shard == leg->fan->request->home);
    if (leg->fan->legs_away > 1 || !is_postponed(shard, leg, end_leg)) {
        end_leg(&leg->task);
    }
}

static void resume_leg(struct shard_task *task);

static void run_parts(struct fan_leg *leg, struct part *part)
{
    struct shard *shard = shard_of(leg);
    /* A part may be ended, and with the last one the leg be gone home, before `run` returns: the
     * next part is read first, and only while there is one. */
    assert(part != NULL);
    assert(broker_shard_of(shard->broker, part->group_id) == shard);
    const struct request *request = leg->fan->request;
    bool is_listing =
        request->api_key == API_LIST_GROUPS || request->api_key == API_LIST_TRANSACTIONS;
    struct quota_span span;
    work_watch_name(request->api != NULL ? request->api->name : "a request");
    quota_span_begin(&span, leg->fan->request, shard);
    while (part != NULL) {
        struct part *next = part->next;
        leg->fan->run(shard, part);
        part = next;
        /* A part of ListGroups or ListTransactions is as large as a coordinator's state. */
        if (part != NULL && is_listing && is_postponed(shard, leg, resume_leg)) {
            leg->resumed = part;
            break;
        }
    }
    quota_span_end(&span);
}

static void resume_leg(struct shard_task *task)
{
    struct fan_leg *leg = container_of(task, struct fan_leg, task);
    run_parts(leg, leg->resumed);
}

static void run_leg(struct shard_task *task)
{
    struct fan_leg *leg = container_of(task, struct fan_leg, task);
    run_parts(leg, leg->first);
}

static void leg_arrived(struct shard *shard, struct mail *mail)
{
    struct fan_leg *leg = container_of(mail, struct fan_leg, mail);
    if (!is_postponed(shard, leg, run_leg)) {
        run_leg(&leg->task);
    }
}

void fan_out_go(struct fan_out *fan)
{
    struct shard *shards = fan->request->home->broker->shards;
    int home = fan->request->home->number;
    fan->legs_away = 1; /* held until all have left, so that `done` cannot run in between */
    for (int i = 0; i < fan->shard_count; i++) {
        struct fan_leg *leg = &fan->legs[i];
        if (leg->first == NULL) {
            continue;
        }
        fan->legs_away++;
        if (i != home) {
            leg->mail.run = leg_arrived;
            shard_post_batched(&shards[i], &leg->mail);
        }
    }
    if (fan->legs[home].first != NULL) {
        run_leg(&fan->legs[home].task);
    }
    if (--fan->legs_away == 0) {
        fan->done(fan->request);
    }
}

void part_done(struct shard *shard, struct part *part)
{
    struct fan_leg *leg = part->leg;
    assert(leg->parts_open > 0);
    if (--leg->parts_open > 0) {
        return;
    }
    struct request *request = leg->fan->request;
    if (shard == request->home) {
        leg_home(shard, &leg->mail);
    } else {
        leg->mail.run = leg_home;
        shard_post_batched(request->home, &leg->mail);
    }
}

struct partition *part_partition(const struct shard *shard, struct part *part)
{
    const struct replicas *replicas = shard->replicas;
    assert(part->leg != NULL);
    struct partition *partition = replicas_partition(replicas, part->group_id, part->partition);
    if (partition == NULL) {
        const struct topic_image *topic =
            metadata_topic_by_id(shard->metadata, part->topic_id);
        bool is_there = topic != NULL && topic_image_has(topic, part->partition);
        part->error = is_there ? KAFKA_NOT_LEADER_OR_FOLLOWER : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return partition;
}

struct request *part_request(const struct part *part)
{
    return part->leg->fan->request;
}
