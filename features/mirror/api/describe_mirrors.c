/* DescribeMirrors: the definitions without their secrets, and this broker's part of the work. */
#include <assert.h>

#include "features/mirror/api/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "features/mirror/mirrors.h"
#include "broker/peer/directory.h"
#include "broker/request/request.h"

static struct describe_mirrors_response_topic
describe_topic(struct request *request, const struct topic_image *topic,
               const struct mirror_topic_record *record)
{
    const struct broker *broker = request->home->broker;
    assert(uuid_equal(topic->id, record->topic_id));
    struct describe_mirrors_response_topic out = {
        .name = topic->name,
        .topic_id = topic->id,
        .source_topic_id = record->source_topic_id,
        .stop_reason = record->stop_reason,
        .partition_count = topic->partition_count,
        .is_compacted = topic_image_settings(topic)->compacts,
        .led = request_take(request, (size_t)topic->partition_count, sizeof *out.led),
        .gaps = request_take(request, (size_t)record->gaps_count, sizeof *out.gaps)};
    for (int32_t i = 0; i < record->gaps_count; i++) {
        const struct mirror_topic_record_gap *gap = &record->gaps[i];
        out.gaps[out.gaps_count++] = (struct describe_mirrors_response_gap){
            gap->partition, gap->first_offset, gap->end_offset, gap->missed};
    }
    for (int32_t p = 0; p < topic->partition_count; p++) {
        uint64_t group_id = topic_image_group(topic, p)->id;
        if (directory_get(broker->directory, group_id).leader == broker->node_id) {
            out.led[out.led_count++] = (struct describe_mirrors_response_led){p, (int64_t)group_id};
        }
    }
    return out;
}

static void add_topics(struct request *request, struct describe_mirrors_response_mirror *out)
{
    const struct metadata_cache *metadata = request->home->metadata;
    const struct record_table *table = metadata->cluster->mirrors.topics;
    out->topics = request_take(request, record_table_count(table), sizeof *out->topics);
    for (size_t i = 0; i < record_table_count(table); i++) {
        const struct mirror_topic_record *record = record_table_at(table, i);
        const struct topic_image *topic = metadata_topic_by_id(metadata, record->topic_id);
        if (topic != NULL && view_equal(record->mirror, out->name)) {
            out->topics[out->topics_count++] = describe_topic(request, topic, record);
        }
    }
}

static struct describe_mirrors_response_mirror describe(struct request *request,
                                                        const struct mirror_record *mirror)
{
    struct mirror_sample sample = mirrors_sample(request->home->broker->mirrors, mirror);
    const struct mirror_report *copier = sample.reports[MIRROR_COPIER];
    const struct mirror_report *coordinator = sample.reports[MIRROR_COORDINATOR];
    assert(coordinator->progress_count == 0);
    bool is_over = mirror->state >= MIRROR_PROMOTING;
    size_t problems = (size_t)copier->problems_count + (size_t)coordinator->problems_count;
    struct describe_mirrors_response_mirror out = {
        .name = mirror->name,
        .revision = mirror->revision,
        .state = mirror->state,
        .source = mirror->source,
        .pattern = mirror->pattern,
        .copies_acls = mirror->copies_acls,
        .throttle = mirror->throttle,
        .sync_interval_ms = mirror->sync_interval_ms,
        .synced_ms = coordinator->synced_ms,
        .source_id = mirror->source_id,
        .can_check = true,
        .has_level7 = true,
        .check_id = coordinator->check_id,
        .pause_ms = coordinator->pause_ms,
        .is_incomplete = coordinator->is_incomplete,
        .losses = is_over ? mirror->losses : coordinator->losses.items,
        .losses_count = is_over ? mirror->losses_count : coordinator->losses.count,
        .pending = coordinator->pending.items,
        .pending_count = coordinator->pending.count,
        .warnings = coordinator->warnings.items,
        .warnings_count = coordinator->warnings.count,
        .keeps_identity = mirror->keeps_identity,
        .restarts = coordinator->restarts.items,
        .restarts_count = coordinator->restarts.count,
        .progress = copier->progress,
        .progress_count = copier->progress_count,
        .problems = request_take(request, problems, sizeof *out.problems)};
    for (int role = 0; role < MIRROR_ROLES; role++) {
        for (int32_t i = 0; i < sample.reports[role]->problems_count; i++) {
            out.problems[out.problems_count++] = sample.reports[role]->problems[i];
        }
    }
    add_topics(request, &out);
    return out;
}

void describe_mirrors_handle(struct request *request)
{
    const struct describe_mirrors_request *message = request->message;
    const struct broker *broker = request->home->broker;
    const struct cluster_image *cluster = request->home->metadata->cluster;
    size_t count = record_table_count(cluster->mirrors.mirrors);
    struct describe_mirrors_response response = {
        .is_coordinator = mirrors_is_coordinator(broker, cluster),
        .mirrors = request_take(request, count, sizeof *response.mirrors)};
    mirrors_lock(broker->mirrors);
    if (message->check_id != 0) {
        mirrors_ask_check(broker->mirrors, message->name, message->check_id);
    }
    for (size_t i = 0; i < count; i++) {
        const struct mirror_record *mirror = record_table_at(cluster->mirrors.mirrors, i);
        if (message->name.data == NULL || view_equal(message->name, mirror->name)) {
            response.mirrors[response.mirrors_count++] = describe(request, mirror);
        }
    }
    request_encode(request, &response);
    mirrors_unlock(broker->mirrors);
    request_go_home(request, request->home);
}
