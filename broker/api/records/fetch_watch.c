/* The partition's shard writes a watch's offsets during a read round, and the request's shard reads
 * them between rounds. */
#include "broker/api/records/fetch_watch.h"

#include "broker/metadata/topic_image.h"
#include "broker/request/watch_set.h"
#include "messages/errors.h"

struct fetch_watch {
    struct standing_watch standing;
    uint64_t period; /* of the read; 0: the rest is not valid */
    int64_t log_start;
    int64_t last_stable;
    int64_t high_watermark;
    size_t max_bytes;
    int32_t leader_epoch;
    bool is_leader;
    struct watch watch;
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
        watch->max_bytes = part->max_bytes;
        watch->leader_epoch = partition_epoch(partition);
        watch->is_leader = partition_error(partition) == KAFKA_NONE;
    }
    watch->watch.wake = fire;
    standing_watch_arm(&watch->standing, &watch->watch.link);
    replica_watch(partition, part->mark, &watch->watch);
}

/* Whether the partition is unchanged since its last read, which this part could have made too. */
static bool is_current(const struct fetch_part *part)
{
    const struct fetch *fetch = part->fetch;
    const struct fetch_watch *watch = part->watch;
    const struct fetch_request_fetch_partition *asked = &part->asked;
    if (watch == NULL || watch->period != fetch->period ||
        !standing_watch_is_armed(&watch->standing)) {
        return false;
    }
    bool is_right_replica = watch->is_leader ? !fetch->nearer : fetch->any_replica;
    bool is_right_epoch =
        asked->current_leader_epoch < 0 || asked->current_leader_epoch == watch->leader_epoch;
    return is_right_replica && is_right_epoch && asked->last_fetched_epoch < 0;
}

static int64_t end_of(const struct fetch_watch *watch, const struct fetch *fetch)
{
    return fetch->reads_committed ? watch->last_stable : watch->high_watermark;
}

static void take_offsets(struct fetch_part *part)
{
    part->log_start = part->watch->log_start;
    part->last_stable = part->watch->last_stable;
    part->high_watermark = part->watch->high_watermark;
}

bool fetch_watch_serves(struct fetch_part *part)
{
    int64_t offset = part->asked.fetch_offset;
    if (!is_current(part) || offset < end_of(part->watch, part->fetch) ||
        offset > part->watch->high_watermark) {
        return false;
    }
    take_offsets(part);
    return true;
}

bool fetch_watch_begin_early(struct fetch *fetch, struct standing_watch *fired)
{
    struct fetch_watch *watch = container_of(fired, struct fetch_watch, standing);
    fetch->early = (struct fetch_part){
        .part = {.group_id = fired->key.group_id, .partition = (int32_t)fired->key.partition},
        .watch = watch,
        .fetch = fetch,
        .read = fetch->early.read,
        .asked.fetch_offset = end_of(watch, fetch),
        .max_bytes = watch->max_bytes};
    return watch->period == fetch->period && !fetch->nearer;
}

bool fetch_watch_takes_early(struct fetch_part *part)
{
    struct fetch_part *early = &part->fetch->early;
    if (part->watch != early->watch || !early->is_visited || !is_current(part) ||
        part->asked.fetch_offset != early->asked.fetch_offset ||
        part->max_bytes != early->max_bytes) {
        return false;
    }
    take_offsets(part);
    struct read_result *empty = part->read;
    part->read = early->read;
    early->read = empty;
    part->part.group_id = early->part.group_id;
    part->is_visited = true;
    early->is_visited = false;
    return true;
}
