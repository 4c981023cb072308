/* A round asks the leaders about the partitions of all queued checks, and then judges the checks in
 * their order. Ordinary commits wait for the next round, so that each partition is asked about at
 * most once a second. */
#include "broker/api/groups/gap_watch.h"

#include <string.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "broker/api/groups/log_survey.h"
#include "broker/api/groups/offsets_group.h"
#include "broker/api/groups/unread_offsets.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/group/added_partitions.h"
#include "broker/coordinator/group/gaps.h"
#include "broker/coordinator/group/modern/host.h"
#include "broker/coordinator/group/offset_store.h"
#include "broker/gaps/gap_report.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/request.h"
#include "io/clock.h"
#include "messages/offset_commit.h"
#include "protocol/steering.h"

enum {
    ROUND_MS = 1000,
    PATIENCE_MS = 120000, /* with a partition whose leader does not respond */
    MAX_CHECKS = 50000,
    CHECKS_PER_STEP = 1024,
};

struct origin_head {
    int64_t reader;
    int32_t event;        /* enum gap_event */
    int32_t actor_length; /* the actor follows */
};

struct queued_check {
    struct list_link link;
    struct gap_check check;
    const struct describe_ages_response_age *age; /* during its round */
    uint64_t queued_ms;
    bool is_urgent;
    uint8_t texts[];
};

struct gap_watch {
    struct log_survey survey;
    struct shard_task start;
    struct shard_task judge;
    struct list queued;
    struct list running;
    struct list unanswered; /* of the running round; they precede the queued ones */
    size_t count;
    bool has_urgent;
    uint64_t next_round_ms;
    uint64_t next_scan_ms;
    int32_t next_scanned; /* the partition of __consumer_offsets; -1: no scan runs */
};

static enum gap_event event_of(const struct request *request)
{
    const struct offset_commit_request *commit = request->message;
    if (request->api_key == API_SEEK_GROUP ||
        (request->api_key == API_OFFSET_COMMIT && commit->is_reset)) {
        return GAP_EVENT_RESET;
    }
    if (request->api_key != API_OFFSET_COMMIT || commit->generation_id_or_member_epoch >= 0) {
        return GAP_EVENT_COMMIT;
    }
    /* No admin tool knows a record's leader epoch, and a mirror's group reads at its source. */
    bool has_epoch = commit->topics_count > 0 && commit->topics->partitions_count > 0 &&
                     commit->topics->partitions->committed_leader_epoch >= 0;
    return has_epoch || request->connection == NULL || request->connection->is_service
               ? GAP_EVENT_ASSIGNED
               : GAP_EVENT_OUTSIDER;
}

void gap_watch_describe_client(const struct request *request, struct buffer *origin)
{
    const char *address = request->connection != NULL ? request->connection->address : "";
    struct origin_head head = {reader_id(request->client_id, address_host(view_text(address))),
                               (int32_t)event_of(request)};
    buffer_append(origin, &head, sizeof head);
    if (head.event == GAP_EVENT_OUTSIDER || head.event == GAP_EVENT_RESET) {
        gap_describe_actor(request, origin);
        head.actor_length = (int32_t)(origin->length - sizeof head);
        memcpy(origin->data, &head, sizeof head);
    }
}

static void start_round(struct shard_task *task);
static void judge_some(struct shard_task *task);

static void surveyed(struct log_survey *survey)
{
    shard_defer(survey->shard, &container_of(survey, struct gap_watch, survey)->judge);
}

static uint64_t scan_interval_ms(const struct shard *shard)
{
    return (uint64_t)config_long(shard->broker->config, CONFIG_OFFSETS_RETENTION_CHECK_INTERVAL_MS);
}

static struct gap_watch *watch_of(struct shard *shard)
{
    if (shard->gap_watch == NULL) {
        struct gap_watch *watch = shard->gap_watch = memory_new(sizeof *watch);
        *watch = (struct gap_watch){.start.run = start_round,
                                    .judge.run = judge_some,
                                    .next_scan_ms = clock_monotonic_ms() + scan_interval_ms(shard),
                                    .next_scanned = -1};
        log_survey_init(&watch->survey, shard, surveyed);
        list_init(&watch->queued);
        list_init(&watch->running);
        list_init(&watch->unanswered);
    }
    return shard->gap_watch;
}

static struct view keep(uint8_t **room, struct view text)
{
    const struct view kept = {text.data != NULL ? *room : NULL, text.length};
    if (text.data != NULL) {
        *room = mempcpy(*room, text.data, text.length);
    }
    return kept;
}

/* The check's topic id may be zero, as in an offset of an old format. */
static void enqueue(struct shard *shard, struct gap_check check, bool is_urgent)
{
    struct gap_watch *watch = watch_of(shard);
    const struct topic_image *topic = metadata_topic(shard->metadata, check.topic);
    if (topic == NULL || watch->count >= MAX_CHECKS ||
        (!uuid_is_zero(check.key.topic_id) && !uuid_equal(check.key.topic_id, topic->id))) {
        return;
    }
    struct queued_check *queued = memory_new(sizeof *queued + check.key.group_id.length +
                                             check.topic.length + check.actor.length);
    uint8_t *room = queued->texts;
    check.key.topic_id = topic->id;
    check.key.group_id = keep(&room, check.key.group_id);
    check.topic = keep(&room, check.topic);
    check.actor = keep(&room, check.actor);
    queued->link = (struct list_link){0};
    queued->check = check;
    queued->queued_ms = clock_monotonic_ms();
    queued->is_urgent = is_urgent;
    list_push_back(&watch->queued, &queued->link);
    watch->count++;
    watch->has_urgent |= is_urgent || watch->count >= MAX_CHECKS / 2;
    if (watch->has_urgent) {
        shard_defer(shard, &watch->start);
    }
}

struct view gap_watch_moved(struct shard *shard, struct coordinator *coordinator,
                            const struct offset_move *move)
{
    struct gap_check check = {{move->group, move->topic_id, move->partition},
                              move->topic,
                              GAP_EVENT_COMMIT,
                              move->is_added ? 0 : move->previous,
                              move->offset};
    struct view rest = VIEW_NULL;
    if (move->origin.data != NULL) {
        struct origin_head head;
        memcpy(&head, move->origin.data, sizeof head);
        size_t used = sizeof head + (size_t)head.actor_length;
        check.reader = head.reader;
        check.event = (enum gap_event)head.event;
        check.actor = view_slice(move->origin, sizeof head, (size_t)head.actor_length);
        rest = view_slice(move->origin, used, move->origin.length - used);
    }
    const struct topic_image *topic = metadata_topic(shard->metadata, move->topic);
    if (topic != NULL && uuid_is_zero(move->topic_id)) {
        check.key.topic_id = topic->id;
    }
    if (move->removal == OFFSET_DELETED) {
        gaps_delete(coordinator, &check.key);
    } else if (move->removal == OFFSET_EXPIRED && move->previous >= 0) {
        check.event = unread_offsets_are_evicted(shard) ? GAP_EVENT_EVICTION : GAP_EVENT_EXPIRY;
        enqueue(shard, check, false);
    } else if (move->offset >= 0) {
        enqueue(shard, check,
                check.event == GAP_EVENT_RESET ||
                    (move->previous < 0 && gaps_exist(coordinator, &check.key)));
    }
    return rest;
}

static void enqueue_group(struct shard *shard, const struct coordinator *coordinator,
                          const struct stored_group *stored, bool is_urgent)
{
    for (const struct stored_topic *topic = stored->topics; topic != NULL; topic = topic->hh.next) {
        struct gap_check check = {{stored->id, topic->counted_id, -1}, topic->name, GAP_EVENT_NONE};
        while ((check.key.partition = added_partitions_next(coordinator, stored->id, topic,
                                                            check.key.partition + 1)) >= 0) {
            enqueue(shard, check, is_urgent);
        }
        for (size_t i = 0; i < topic->count; i++) {
            const struct coordinator_offset value = offset_store_value(topic, i);
            check.key = (struct gap_key){stored->id, value.topic_id, topic->offsets[i].partition};
            check.previous = check.offset = value.offset;
            if (value.offset >= 0) {
                enqueue(shard, check, is_urgent);
            }
        }
    }
}

static bool has_urgent(const struct list *checks, struct view group)
{
    for (struct list_link *at = list_first(checks); at != NULL; at = list_next(checks, at)) {
        const struct queued_check *queued = container_of(at, struct queued_check, link);
        if (queued->is_urgent && view_equal(queued->check.key.group_id, group)) {
            return true;
        }
    }
    return false;
}

bool gap_watch_check(struct shard *shard, struct coordinator *coordinator, struct view group,
                     bool starts)
{
    const struct gap_watch *watch = watch_of(shard);
    size_t members;
    const struct stored_group *stored = coordinator_stored_group(coordinator, group, &members);
    if (starts && stored != NULL && !has_urgent(&watch->queued, group)) {
        enqueue_group(shard, coordinator, stored, true);
    }
    return has_urgent(&watch->queued, group) || has_urgent(&watch->running, group);
}

/* Each round of a scan has the offsets of one coordinator. */
static void scan_next(struct gap_watch *watch)
{
    struct shard *shard = watch->survey.shard;
    const struct topic_image *topic =
        metadata_topic(shard->metadata, view_text(TOPIC_CONSUMER_OFFSETS));
    size_t before = watch->count;
    while (topic != NULL && watch->next_scanned < topic->partition_count) {
        int32_t number = watch->next_scanned++;
        struct coordinator *coordinator =
            offsets_group_coordinator(shard, topic_image_group(topic, number)->id, number);
        const struct stored_group *at =
            coordinator != NULL ? coordinator_first_stored_group(coordinator) : NULL;
        for (; at != NULL; at = at->hh.next) {
            enqueue_group(shard, coordinator, at, false);
        }
        if (watch->count > before) {
            return;
        }
    }
    watch->next_scanned = -1;
    watch->next_scan_ms = clock_monotonic_ms() + scan_interval_ms(shard);
}

static void start_round(struct shard_task *task)
{
    struct gap_watch *watch = container_of(task, struct gap_watch, start);
    if (!list_is_empty(&watch->running) || atomic_load(&watch->survey.shard->broker->stopping)) {
        return;
    }
    if (watch->next_scanned >= 0) {
        scan_next(watch);
    }
    watch->has_urgent = false;
    LIST_DRAIN(struct queued_check, queued, &watch->queued, link) {
        queued->age =
            log_survey_add(&watch->survey, queued->check.key.topic_id, queued->check.key.partition);
        list_push_back(&watch->running, &queued->link);
    }
    (void)log_survey_run(&watch->survey);
}

/* False if the check has to be repeated. */
static bool judge(struct shard *shard, const struct queued_check *queued)
{
    const struct gap_check *check = &queued->check;
    struct coordinator *coordinator = offsets_coordinator_of_group(shard, check->key.group_id);
    if (coordinator == NULL || metadata_topic_by_id(shard->metadata, check->key.topic_id) == NULL) {
        return true;
    }
    if (queued->age->log_end_offset < 0) {
        return check->event == GAP_EVENT_NONE ||
               clock_monotonic_ms() > queued->queued_ms + PATIENCE_MS;
    }
    struct hosted *hosted = coordinator_owner(coordinator);
    gaps_judge(coordinator, check, queued->age, hosted_begin_event(hosted));
    hosted_end_event(hosted);
    return true;
}

static void judge_some(struct shard_task *task)
{
    struct gap_watch *watch = container_of(task, struct gap_watch, judge);
    struct shard *shard = watch->survey.shard;
    if (atomic_load(&shard->broker->stopping)) {
        return;
    }
    for (int i = 0; i < CHECKS_PER_STEP && !list_is_empty(&watch->running); i++) {
        struct queued_check *queued =
            container_of(list_pop_front(&watch->running), struct queued_check, link);
        if (judge(shard, queued)) {
            watch->count--;
            memory_free(queued);
        } else {
            queued->is_urgent = false;
            list_push_back(&watch->unanswered, &queued->link);
        }
    }
    if (!list_is_empty(&watch->running)) {
        shard_background(shard, task);
        return;
    }
    list_append_all(&watch->unanswered, &watch->queued);
    list_append_all(&watch->queued, &watch->unanswered);
    log_survey_clear(&watch->survey);
    watch->next_round_ms = clock_monotonic_ms() + ROUND_MS;
    if (watch->has_urgent || watch->next_scanned >= 0) {
        shard_background(shard, &watch->start);
    }
}

void gap_watch_tick(struct shard *shard, uint64_t now_ms)
{
    if (shard->gap_watch == NULL &&
        metadata_topic(shard->metadata, view_text(TOPIC_CONSUMER_OFFSETS)) == NULL) {
        return;
    }
    struct gap_watch *watch = watch_of(shard);
    if (watch->next_scanned < 0 && now_ms >= watch->next_scan_ms) {
        watch->next_scanned = 0;
    }
    if (now_ms >= watch->next_round_ms && (watch->count > 0 || watch->next_scanned >= 0)) {
        start_round(&watch->start);
    }
}

void gap_watch_close(struct shard *shard)
{
    struct gap_watch *watch = shard->gap_watch;
    if (watch == NULL) {
        return;
    }
    list_append_all(&watch->queued, &watch->running);
    list_append_all(&watch->queued, &watch->unanswered);
    LIST_DRAIN(struct queued_check, queued, &watch->queued, link) {
        memory_free(queued);
    }
    log_survey_clear(&watch->survey);
    memory_free(watch);
}
