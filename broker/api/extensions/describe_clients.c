/* DescribeClients: each shard copies its matching connections, within the node's limit. */
#include <ctype.h>

#include "broker/api/access.h"
#include "broker/api/extensions/handlers.h"
#include "broker/diagnostics/address_hints.h"
#include "broker/diagnostics/diagnostics.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/net/clients/error_counts.h"
#include "broker/net/clients/history.h"
#include "broker/net/clients/rates.h"
#include "broker/request/authorize.h"
#include "broker/request/fan_out.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "messages/steering.h"
#include "protocol/steering.h"

struct clients_part {
    struct part part;
    struct shard *shard;
    const struct describe_clients_request *filter;
    struct uuid topic_id; /* of the filter */
    uint64_t now_ms;
    struct arena arena;
    struct buffer clients; /* struct describe_clients_response_client */
    struct view error_counts;
    int32_t omitted;
    long long taken_bytes; /* from broker.listing_bytes */
};

static bool may_describe(const struct clients_part *part, enum acl_resource type, struct view name)
{
    return request_may_quietly(part_request(&part->part), part->shard, ACL_DESCRIBE, type, name);
}

static bool contains(struct view text, struct view wanted)
{
    for (size_t at = 0; at + wanted.length <= text.length; at++) {
        size_t same = 0;
        while (same < wanted.length &&
               tolower(text.data[at + same]) == tolower(wanted.data[same])) {
            same++;
        }
        if (same == wanted.length) {
            return true;
        }
    }
    return false;
}

static bool passes(struct view text, struct view wanted)
{
    return wanted.data == NULL || view_equal(text, wanted);
}

static bool matches_topic(const struct clients_part *part, const struct client_activity *activity)
{
    const struct describe_clients_request *filter = part->filter;
    const struct client_write record = {filter->partition, filter->offset, 1, filter->producer_id};
    if (filter->topic.data == NULL) {
        return !filter->only_producers || activity->has_produced;
    }
    for (int i = 0; i < activity->topic_count; i++) {
        const struct client_topic *topic = &activity->topics[i];
        if (uuid_equal(topic->id, part->topic_id)) {
            return filter->offset >= 0 ? client_topic_may_have_written(topic, record)
                                       : !filter->only_producers || topic->is_producer;
        }
    }
    return false;
}

static bool matches(const struct clients_part *part, const struct client_entry *entry,
                    struct view group)
{
    const struct describe_clients_request *filter = part->filter;
    struct view id = client_name_view(entry->activity->id);
    return passes(entry->user, filter->user) && passes(id, filter->client_id) &&
           passes(group, filter->group) &&
           (!filter->only_errors || entry->activity->last_error != KAFKA_NONE) &&
           matches_topic(part, entry->activity) &&
           (contains(id, filter->search) || contains(entry->address, filter->search) ||
            contains(entry->user, filter->search) || contains(group, filter->search) ||
            contains(entry->software_name, filter->search));
}

static void copy_topics(struct clients_part *part, const struct client_activity *activity,
                        struct describe_clients_response_client *out)
{
    out->topics = arena_take(&part->arena, activity->topic_count, sizeof *out->topics);
    for (int i = 0; i < activity->topic_count; i++) {
        const struct client_topic *used = &activity->topics[i];
        const struct topic_image *topic = metadata_topic_by_id(part->shard->metadata, used->id);
        if (topic != NULL && may_describe(part, ACL_TOPIC, topic->name)) {
            out->topics[out->topics_count++] = (struct describe_clients_response_topic){
                .name = arena_copy(&part->arena, topic->name),
                .is_producer = used->is_producer,
                .is_consumer = used->is_consumer,
                .records = used->records,
                .written_ms = used->written_ms,
                .read_ms = used->read_ms,
                .producer_id = used->records > 0 ? used->producer_id : -1};
        }
    }
}

static void copy_client(void *context, const struct client_entry *entry)
{
    struct clients_part *part = context;
    struct arena *arena = &part->arena;
    const struct client_activity *activity = entry->activity;
    struct view group = client_name_view(activity->group);
    group = group.data != NULL && may_describe(part, ACL_GROUP, group) ? group : VIEW_NULL;
    if (!matches(part, entry, group)) {
        return;
    }
    if (atomic_load(&part->shard->broker->listing_bytes) <= 0) {
        part->omitted++;
        return;
    }
    struct describe_clients_response_client out = {
        .listener = arena_copy(arena, entry->listener),
        .address = arena_copy(arena, entry->address),
        .user = arena_copy(arena, entry->user),
        .client_id = arena_copy(arena, client_name_view(activity->id)),
        .software_name = arena_copy(arena, entry->software_name),
        .software_version = arena_copy(arena, entry->software_version),
        .group = arena_copy(arena, group),
        .opened_ms = activity->opened_ms,
        .idle_ms = (int64_t)(part->now_ms - entry->active_ms),
        .closed_ms = entry->closed_ms,
        .close_reason = arena_copy(arena, entry->close_reason),
        .requests = (int64_t)activity->requests,
        .bytes_in = (int64_t)activity->received_bytes,
        .bytes_out = (int64_t)entry->sent_bytes,
        .uses_legacy = activity->uses_legacy,
        .last_error = activity->last_error,
        .last_error_api = activity->last_error_api,
        .last_error_ms = activity->last_error_ms};
    copy_topics(part, activity, &out);
    buffer_append(&part->clients, &out, sizeof out);
    long long bytes = (long long)arena->used_bytes + (long long)part->clients.length;
    atomic_fetch_sub(&part->shard->broker->listing_bytes, bytes - part->taken_bytes);
    part->taken_bytes = bytes;
}

static void sample(struct shard *shard, struct part *base)
{
    struct clients_part *part = container_of(base, struct clients_part, part);
    part->shard = shard;
    part->now_ms = clock_monotonic_ms();
    arena_init(&part->arena, SIZE_MAX / 2);
    if (part->filter->include_applications) {
        client_history_count(shard);
    }
    if (part->filter->states & CLIENTS_CLOSED) {
        client_history_each(shard->connections, true, copy_client, part);
    }
    if (part->filter->states & CLIENTS_OPEN) {
        client_history_each(shard->connections, false, copy_client, part);
    }
    part->error_counts = arena_copy(&part->arena, buffer_view(&shard->connections->error_counts));
    part_done(shard, base);
}

static void add_errors(struct request *request, struct describe_clients_response *response)
{
    const struct clients_part *parts = request->state;
    struct buffer merged = {0};
    for (int i = 0; i < request->home->broker->shard_count; i++) {
        error_counts_merge(&merged, parts[i].error_counts);
    }
    const struct error_count *all = (const void *)merged.data;
    size_t count = merged.length / sizeof *all;
    response->errors = request_take(request, count, sizeof *response->errors);
    for (size_t i = 0; i < count; i++) {
        response->errors[response->errors_count++] = (struct describe_clients_response_error){
            all[i].api_key, all[i].code, (int64_t)all[i].count};
    }
    buffer_free(&merged);
}

static void add_applications(struct request *request, struct arena *arena,
                             struct describe_clients_response *response)
{
    const struct describe_clients_request *filter = request->message;
    int32_t count;
    struct application *all = client_rates_copy(request->home->broker->client_rates, arena, &count);
    response->applications = arena_take(arena, (size_t)count + 1, sizeof *response->applications);
    for (struct application *at = all; at < all + count; at++) {
        if (contains(at->name, filter->search) || contains(at->user, filter->search) ||
            contains(at->host, filter->search) || contains(at->software_name, filter->search)) {
            response->applications[response->applications_count++] =
                (struct describe_clients_response_application){
                    .name = at->name,
                    .user = at->user,
                    .software_name = at->software_name,
                    .software_version = at->software_version,
                    .host = at->host,
                    .closed = (int64_t *)at->closed,
                    .closed_count = CLIENT_COUNTERS,
                    .last_minute = at->per_second[RATE_1_MIN],
                    .last_minute_count = CLIENT_COUNTERS,
                    .last_five_minutes = at->per_second[RATE_5_MIN],
                    .last_five_minutes_count = CLIENT_COUNTERS};
        }
    }
}

static void respond(struct request *request)
{
    struct broker *broker = request->home->broker;
    struct clients_part *parts = request->state;
    struct view hint = broker->diagnostics == NULL
                           ? VIEW_NULL
                           : address_hints_find(diagnostics_address_hints(broker->diagnostics),
                                                &request->arena, clock_monotonic_ms());
    struct describe_clients_response response = {.hints = &hint, .hints_count = hint.data != NULL};
    struct buffer all = {0};
    for (int i = 0; i < broker->shard_count; i++) {
        buffer_append(&all, buffer_view(&parts[i].clients).data, parts[i].clients.length);
        buffer_free(&parts[i].clients);
        response.omitted += parts[i].omitted;
    }
    response.clients = (void *)all.data;
    response.clients_count = (int32_t)(all.length / sizeof *response.clients);
    add_errors(request, &response);
    if (parts->filter->include_applications && broker->client_rates != NULL) {
        add_applications(request, &parts->arena, &response);
    }
    request_encode(request, &response);
    buffer_free(&all);
    for (int i = 0; i < broker->shard_count; i++) {
        arena_free(&parts[i].arena);
        atomic_fetch_add(&broker->listing_bytes, parts[i].taken_bytes);
    }
    request_go_home(request, request->home);
}

void describe_clients_handle(struct request *request)
{
    const struct describe_clients_request *filter = request->message;
    const struct topic_image *topic = NULL;
    if (filter->topic.data != NULL) {
        if (!request_may(request, request->home, ACL_DESCRIBE, ACL_TOPIC, filter->topic)) {
            access_respond_with_error(request, KAFKA_TOPIC_AUTHORIZATION_FAILED);
            return;
        }
        topic = metadata_topic(request->home->metadata, filter->topic);
    }
    struct fan_out *fan = fan_out_to_shards(request, sizeof(struct clients_part), sample, respond);
    struct clients_part *parts = request->state;
    for (int i = 0; i < fan->shard_count; i++) {
        parts[i].filter = filter;
        parts[i].topic_id = topic != NULL ? topic->id : (struct uuid){0};
    }
    fan_out_go(fan);
}
