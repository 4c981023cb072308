/* Faults are chosen when a request begins, the oldest first. A fault hits only if it adds an
 * effect, so two errors for one partition form a sequence over two requests.
 *
 * Produce, Fetch and acknowledgements look their errors up where they check a partition. The
 * coordinators know nothing of faults, so their requests and responses are edited here. */
#include "broker/api/faults/injection.h"

#include <string.h>

#include "base/log.h"
#include "broker/api/access.h"
#include "broker/api/faults/subject.h"
#include "broker/node.h"
#include "messages/errors.h"
#include "messages/offset_commit.h"
#include "protocol/api_table.h"

#define ASKED_TOPIC offset_commit_request_offset_commit_request_topic
#define RESULT_TOPIC offset_commit_response_offset_commit_response_topic
#define RESULT offset_commit_response_offset_commit_response_partition

struct injection {
    struct request *request;
    const struct service *service;
    void (*serve)(const struct service *service, struct request *request);
    void (*audit)(struct request *request); /* the request's own; may be null */
    struct fault_subject subject;
    bool has_errors;
    int16_t whole_error; /* for the response's top-level field */
    enum fault_time disconnect;
    int32_t delay_ms;
    struct shard_timer timer;
    struct list delayed; /* a parked request holds back later ones (request_order.h) */
    const struct offset_commit_request *commit; /* as the client sent it */
};

/* These two errors leave a client in doubt, so the work is done: that is the harder case. */
static enum fault_time time_of(const struct request *request, int16_t error)
{
    bool is_doubtful =
        error == KAFKA_REQUEST_TIMED_OUT || error == KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
    return error == KAFKA_NONE                            ? FAULT_NEVER
           : is_doubtful && request->api_key != API_FETCH ? FAULT_AFTER
                                                          : FAULT_BEFORE;
}

int16_t injection_error(const struct request *request, struct view topic, int32_t partition,
                        enum fault_time when)
{
    const struct fault_target *target =
        fault_subject_find(&request->injection->subject, topic, partition);
    return target != NULL && time_of(request, target->error) == when ? target->error : KAFKA_NONE;
}

/* Choosing ------------------------------------------------------------------------------------ */

static bool selects(const char *selector, struct view value)
{
    return selector[0] == '\0' || view_is(value, selector);
}

static bool selects_target(const struct fault *fault, const struct fault_target *target)
{
    bool has_partitions = (fault_subject_kinds(fault->api_key) & SUBJECT_PARTITIONS) != 0;
    return has_partitions == (target->topic.length > 0) && selects(fault->topic, target->topic) &&
           (fault->partition == FAULT_ANY || fault->partition == target->partition) &&
           (fault->error == KAFKA_NONE || target->error == KAFKA_NONE);
}

static bool is_for_whole(const struct fault *fault)
{
    if (fault->api_key == API_FETCH) {
        return fault->error == KAFKA_FETCH_SESSION_ID_NOT_FOUND ||
               fault->error == KAFKA_INVALID_FETCH_SESSION_EPOCH ||
               fault->error == KAFKA_FETCH_SESSION_TOPIC_ID_ERROR;
    }
    if (fault->api_key == API_SHARE_ACKNOWLEDGE) {
        return fault->error == KAFKA_SHARE_SESSION_NOT_FOUND ||
               fault->error == KAFKA_INVALID_SHARE_SESSION_EPOCH;
    }
    return (fault_subject_kinds(fault->api_key) & SUBJECT_PARTITIONS) == 0;
}

static bool adds_effect(const struct injection *injection, const struct fault *fault)
{
    if (fault->error == KAFKA_NONE && fault->disconnect == FAULT_NEVER) {
        return injection->delay_ms == 0;
    }
    bool replaces_response = fault->disconnect != FAULT_NEVER || is_for_whole(fault);
    return injection->disconnect == FAULT_NEVER && injection->whole_error == KAFKA_NONE &&
           !(replaces_response && injection->has_errors);
}

static bool matches(const struct injection *injection, const struct fault *fault)
{
    const struct request *request = injection->request;
    const struct fault_subject *subject = &injection->subject;
    /* Clients send most acknowledgements with their next fetch. */
    bool is_carried =
        fault->api_key == API_SHARE_ACKNOWLEDGE && request->api_key == API_SHARE_FETCH;
    if ((fault->api_key != request->api_key && !is_carried) ||
        (fault->node != FAULT_ANY && fault->node != request->home->broker->node_id) ||
        !selects(fault->client_id, request->client_id) || !selects(fault->group, subject->group) ||
        !selects(fault->transactional_id, subject->transactional_id)) {
        return false;
    }
    for (size_t i = 0; i < subject->target_count; i++) {
        if (selects_target(fault, &subject->targets[i])) {
            return true;
        }
    }
    return false;
}

static void take(struct injection *injection, const struct fault *fault)
{
    if (fault->delay_ms > injection->delay_ms) {
        injection->delay_ms = fault->delay_ms;
    }
    if (fault->disconnect != FAULT_NEVER) {
        injection->disconnect = fault->disconnect;
    }
    if (fault->error == KAFKA_NONE) {
        return;
    }
    injection->has_errors = true;
    injection->whole_error = is_for_whole(fault) ? fault->error : KAFKA_NONE;
    for (size_t i = 0; i < injection->subject.target_count; i++) {
        if (selects_target(fault, &injection->subject.targets[i])) {
            injection->subject.targets[i].error = fault->error;
        }
    }
}

/* Null if no fault hits the request. */
static struct injection *choose(struct request *request)
{
    const struct connection *connection = request->connection;
    struct fault_table *table = request->home->broker->faults;
    struct fault_entry entries[FAULTS_MAX];
    bool is_spared = connection->peer != NULL || connection->is_local || connection->is_acting ||
                     fault_subject_kinds(request->api_key) == 0;
    int count = is_spared ? 0 : fault_table_list(table, entries);
    if (count == 0) {
        return NULL;
    }
    struct injection *injection = request_take(request, 1, sizeof *injection);
    bool is_hit = false;
    *injection = (struct injection){request, .subject = fault_subject_of(request)};
    for (int i = 0; i < count; i++) {
        const struct fault fault = table->faults[entries[i].slot];
        if (adds_effect(injection, &fault) && matches(injection, &fault) &&
            fault_table_hit(table, entries[i], fault.count)) {
            log_debug("dev", "Fault %u hits %s from %s.", entries[i].id, request->api->name,
                      connection->address);
            take(injection, &fault);
            is_hit = true;
        }
    }
    return is_hit ? injection : NULL;
}

/* OffsetCommit -------------------------------------------------------------------------------- */

/* Hides the partitions whose work is skipped from the coordinator. */
static void narrow_commit(struct request *request)
{
    const struct offset_commit_request *whole = request->message;
    struct offset_commit_request *rest = request_take(request, 1, sizeof *rest);
    *rest = *whole;
    rest->topics_count = 0;
    rest->topics = request_take(request, (size_t)whole->topics_count, sizeof *rest->topics);
    for (int32_t t = 0; t < whole->topics_count; t++) {
        const struct ASKED_TOPIC *asked = &whole->topics[t];
        struct view name = fault_topic_name(request, asked->name, asked->topic_id);
        struct ASKED_TOPIC *kept = &rest->topics[rest->topics_count];
        *kept = (struct ASKED_TOPIC){
            asked->name, asked->topic_id,
            request_take(request, (size_t)asked->partitions_count, sizeof *asked->partitions)};
        for (int32_t p = 0; p < asked->partitions_count; p++) {
            if (injection_error(request, name, asked->partitions[p].partition_index,
                                FAULT_BEFORE) == KAFKA_NONE) {
                kept->partitions[kept->partitions_count++] = asked->partitions[p];
            }
        }
        rest->topics_count += kept->partitions_count > 0;
    }
    request->injection->commit = whole;
    request->message = rest;
}

static void widen_topic(struct request *request, const struct ASKED_TOPIC *asked,
                        struct RESULT_TOPIC *topic)
{
    struct view name = fault_topic_name(request, asked->name, asked->topic_id);
    struct RESULT *all = request_take(
        request, (size_t)asked->partitions_count + (size_t)topic->partitions_count, sizeof *all);
    for (int32_t p = 0; p < topic->partitions_count; p++) {
        all[p] = topic->partitions[p];
        if (all[p].error_code == KAFKA_NONE) {
            all[p].error_code = injection_error(request, name, all[p].partition_index, FAULT_AFTER);
        }
    }
    topic->partitions = all;
    for (int32_t p = 0; p < asked->partitions_count; p++) {
        int32_t index = asked->partitions[p].partition_index;
        int16_t error = injection_error(request, name, index, FAULT_BEFORE);
        if (error != KAFKA_NONE) {
            all[topic->partitions_count++] = (struct RESULT){index, error};
        }
    }
}

/* Takes the coordinator's results for the topic out of its response. */
static struct RESULT_TOPIC take_results(struct offset_commit_response *response,
                                        const struct ASKED_TOPIC *asked)
{
    for (int32_t t = 0; t < response->topics_count; t++) {
        const struct RESULT_TOPIC found = response->topics[t];
        if (view_equal(found.name, asked->name) && uuid_equal(found.topic_id, asked->topic_id)) {
            response->topics[t] = response->topics[--response->topics_count];
            return found;
        }
    }
    return (struct RESULT_TOPIC){asked->name, asked->topic_id};
}

static void widen_commit(struct request *request)
{
    const struct offset_commit_request *whole = request->injection->commit;
    struct offset_commit_response response;
    struct view body = arena_copy(&request->arena, request_answer_body(request));
    if (request->silent || message_decode(&offset_commit_response_type, request->api_version, &body,
                                          &request->arena, &response) != STATUS_OK) {
        return;
    }
    struct RESULT_TOPIC *all = request_take(request, (size_t)whole->topics_count, sizeof *all);
    for (int32_t t = 0; t < whole->topics_count; t++) {
        all[t] = take_results(&response, &whole->topics[t]);
        widen_topic(request, &whole->topics[t], &all[t]);
    }
    response.topics = all;
    response.topics_count = whole->topics_count;
    request_encode(request, &response);
}

/* Running ------------------------------------------------------------------------------------- */

static void edit_response(struct request *request)
{
    const struct injection *injection = request->injection;
    if (injection->audit != NULL) {
        injection->audit(request);
    }
    if (injection->disconnect == FAULT_AFTER) {
        request->silent = true;
        request->close_after = true;
    } else if (time_of(request, injection->whole_error) == FAULT_AFTER) {
        request_encode(request, access_error_response(request, injection->whole_error));
    } else if (injection->commit != NULL) {
        widen_commit(request);
    }
}

static void proceed(struct injection *injection)
{
    struct request *request = injection->request;
    if (injection->disconnect == FAULT_BEFORE) {
        request_refuse(request, "an injected fault");
        return;
    }
    if (time_of(request, injection->whole_error) == FAULT_BEFORE) {
        access_respond_with_error(request, injection->whole_error);
        return;
    }
    if (request->api_key == API_OFFSET_COMMIT && injection->has_errors) {
        narrow_commit(request);
    }
    injection->audit = request->audit;
    request->audit = edit_response;
    injection->serve(injection->service, request);
}

static void delay_over(struct shard_timer *timer)
{
    struct injection *injection = container_of(timer, struct injection, timer);
    list_remove(&injection->request->parked);
    injection->request->cancel = NULL;
    proceed(injection);
}

static void client_gone(struct request *request)
{
    shard_timer_stop(&request->injection->timer);
    list_remove(&request->parked);
    request_finish_silently(request, request->home, false);
}

void injection_serve(const struct service *service, struct request *request,
                     void (*serve)(const struct service *service, struct request *request))
{
    struct injection *injection = request->injection = choose(request);
    if (injection == NULL) {
        serve(service, request);
        return;
    }
    injection->service = service;
    injection->serve = serve;
    if (injection->delay_ms == 0) {
        proceed(injection);
        return;
    }
    list_init(&injection->delayed);
    list_push_back(&injection->delayed, &request->parked);
    request->cancel = client_gone;
    injection->timer.run = delay_over;
    shard_timer_set(request->home, &injection->timer, (uint64_t)injection->delay_ms);
}
