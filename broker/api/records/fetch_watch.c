/* The partition's shard writes a watch's offsets during a read round, and the request's shard reads
 * them between rounds. */
#include "broker/api/records/fetch_watch.h"

#include "broker/metadata/topic_image.h"
#include "broker/request/watch_set.h"
#include "messages/errors.h"

struct fetch_watch {
    struct standing_watch standing;
    struct watch watch;
    uint64_t period; /* of the read; 0: the rest is not valid */
    int64_t log_start;
    int64_t last_stable;
    int64_t high_watermark;
    int32_t leader_epoch;
    bool is_leader;
};

static struct watch_set **place_of(const struct fetch *fetch)
{
    return fetch->session != NULL ? &fetch->session->watches : &fetch->request->connection->watches;
}

void fetch_watches_take(struct fetch *fetch)
{
    struct request *request = fetch->request;
    fetch->watches = watch_set_take(place_of(fetch), request->home, sizeof(struct fetch_watch));
    fetch->period = watch_set_period(fetch->watches, request->started_ns / 1000000);
}

void fetch_watches_return(struct fetch *fetch)
{
    struct request *request = fetch->request;
    if (!request->connection->closed &&
        watch_set_return(fetch->watches, place_of(fetch), request->home)) {
        return;
    }
    if (fetch->session != NULL) {
        fetch_session_release_watches(fetch->session);
    }
    watch_set_end(fetch->watches, request->home);
}

void fetch_watch_hold(struct fetch_part *part)
{
    struct session_partition *remembered = part->remembered;
    struct standing_watch *watch = remembered != NULL ? remembered->watch : NULL;
    uint64_t group_id = topic_image_group(part->topic, part->asked.partition)->id;
    if (watch == NULL || !standing_watch_is_of(watch, group_id)) {
        standing_watch_release(watch); /* of a deleted topic with this name */
        watch = watch_set_hold(part->fetch->watches, group_id, part->asked.partition);
        watch->owner = remembered;
    }
    if (remembered != NULL) {
        remembered->watch = watch;
    }
    part->watch = container_of(watch, struct fetch_watch, standing);
}

void fetch_watch_release(struct fetch_part *part)
{
    if (part->watch != NULL && part->remembered == NULL) {
        standing_watch_release(&part->watch->standing);
    }
}

static void fire(struct watch *watch)
{
    standing_watch_fire(&container_of(watch, struct fetch_watch, watch)->standing);
}

void fetch_watch_arm(struct fetch_part *part, struct partition *partition)
{
    struct fetch_watch *watch = part->watch;
    watch->period = 0;
    if (partition == NULL || (part->part.error != KAFKA_NONE && !part->mark.is_slow)) {
        return;
    }
    if (!part->mark.is_slow) {
        watch->period = part->fetch->period;
        watch->log_start = part->log_start;
        watch->last_stable = part->last_stable;
        watch->high_watermark = part->high_watermark;
        watch->leader_epoch = partition_epoch(partition);
        watch->is_leader = partition_error(partition) == KAFKA_NONE;
    }
    watch->watch.wake = fire;
    standing_watch_arm(&watch->standing, &watch->watch.link);
    replica_watch(partition, part->mark, &watch->watch);
}

bool fetch_watch_serves(struct fetch_part *part)
{
    const struct fetch *fetch = part->fetch;
    const struct fetch_watch *watch = part->watch;
    const struct fetch_request_fetch_partition *asked = &part->asked;
    if (watch == NULL || watch->period != fetch->period ||
        !standing_watch_is_armed(&watch->standing)) {
        return false;
    }
    int64_t end = fetch->reads_committed ? watch->last_stable : watch->high_watermark;
    bool is_at_end = asked->fetch_offset >= end && asked->fetch_offset <= watch->high_watermark;
    bool is_right_replica = watch->is_leader ? !fetch->nearer : fetch->any_replica;
    bool is_right_epoch =
        asked->current_leader_epoch < 0 || asked->current_leader_epoch == watch->leader_epoch;
    if (!is_at_end || !is_right_replica || !is_right_epoch || asked->last_fetched_epoch >= 0) {
        return false;
    }
    part->log_start = watch->log_start;
    part->last_stable = watch->last_stable;
    part->high_watermark = watch->high_watermark;
    return true;
}
