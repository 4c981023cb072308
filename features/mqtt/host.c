/* The host holds responses until their changes commit, and writes the records of wills and retained
 * messages. A lookup waits for the retained writes before it: a new subscription may start after
 * such a record, and would otherwise never see it. */
#include "features/mqtt/host.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/list_each.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "features/mqtt/coordinator/machine.h"
#include "features/mqtt/writer.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "io/problems.h"
#include "protocol/mqtt/record.h"
#include "protocol/mqtt/topic.h"

enum { CLOSE_TIMEOUT_MS = 1000 };

struct host {
    struct hosted *hosted;
    struct shard *shard;
    struct mqtt_machine *machine;
    uint64_t committed;
    uint64_t serial;
    struct list retains;    /* struct publication, oldest first */
    struct list others;     /* the same, of those that are not retained */
    struct list writing;    /* struct mqtt_call */
    struct list lookups;    /* the same */
    struct list committing; /* the same */
    struct mqtt_usage reserved;
    struct mqtt_usage reported;
    size_t charged_bytes;
};

struct publication {
    struct mqtt_write write;
    struct list_link link;
    struct host *host; /* null: destroyed */
    uint64_t serial;
    struct mqtt_usage growth;
    struct mqtt_call *call; /* null: a will */
    int64_t id;             /* of the will, or the index of the operation */
    struct shard_task denial;
    bool is_over_limit; /* it is published unretained, and outdates the stored message */
    uint8_t bytes[];
};

struct closing {
    struct node_call call;
    void (*done)(void *context, bool is_found);
    void *context;
};

static void closed(struct node_call *call, const void *message)
{
    struct closing *closing = container_of(call, struct closing, call);
    const struct mqtt_close_response *response = message;
    if (closing->done != NULL) {
        closing->done(closing->context, response != NULL && response->is_found);
    }
    memory_free(closing);
}

void mqtt_close_remote(struct shard *shard, int32_t node, const struct mqtt_close_request *request,
                       void (*done)(void *context, bool is_found), void *context)
{
    assert(request->reason >= MQTT_ERROR);
    struct closing *closing = memory_new(sizeof *closing);
    *closing = (struct closing){
        {.node = node, .api_key = API_MQTT_CLOSE, .timeout_ms = CLOSE_TIMEOUT_MS, .done = closed},
        done,
        context};
    node_call(shard, &closing->call, request);
}

static void respond_committed(struct host *host)
{
    LIST_EACH(struct mqtt_call, call, &host->committing, link) {
        if (call->awaited > host->committed) {
            break;
        }
        list_remove(&call->link);
        hosted_answer(host->hosted, &call->call, call->call.api, &call->response);
    }
}

static void respond(struct host *host, struct mqtt_call *call)
{
    assert(call->writes == 0);
    call->awaited = mqtt_machine_barrier(host->machine);
    list_push_back(&host->committing, &call->link);
    respond_committed(host);
}

static void run_operations(struct host *host, struct mqtt_call *call, int64_t now_ms)
{
    assert(call->call.api == API_MQTT_STATE);
    mqtt_machine_request(host->machine, call->call.request, now_ms, call->call.arena,
                         &call->response.state);
    respond(host, call);
}

static void run_lookups(struct host *host, int64_t now_ms)
{
    struct list_link *oldest = list_first(&host->retains);
    LIST_EACH(struct mqtt_call, call, &host->lookups, link) {
        if (oldest != NULL &&
            container_of(oldest, struct publication, link)->serial <= call->awaited) {
            break;
        }
        list_remove(&call->link);
        run_operations(host, call, now_ms);
    }
}

static void end_write(struct host *host, struct mqtt_call *call)
{
    assert(call->writes > 0);
    if (--call->writes == 0) {
        list_remove(&call->link);
        respond(host, call);
    }
}

static void conclude(struct host *host, struct publication *publication, enum mqtt_reason reason)
{
    struct mqtt_message *message = &publication->write.message;
    int64_t now_ms = hosted_begin_event(host->hosted);
    assert(host->reserved.retained_bytes >= publication->growth.retained_bytes);
    list_remove(&publication->link);
    host->reserved.retained -= publication->growth.retained;
    host->reserved.retained_bytes -= publication->growth.retained_bytes;
    if (reason == MQTT_OK && message->retain && message->offset >= 0) {
        const struct shard *shard = hosted_shard(host->hosted);
        message->tail_epoch = mqtt_lost_tail(shard, message->topic_id, message->partition, 0).epoch;
        mqtt_machine_retain(host->machine, message);
    } else if (reason == MQTT_OK && publication->is_over_limit) {
        mqtt_machine_remove_retained(host->machine, message->topic);
    }
    if (publication->call != NULL) {
        publication->call->response.state.results[publication->id].reason = (int16_t)reason;
        end_write(host, publication->call);
    } else if (reason != MQTT_UNAVAILABLE) {
        mqtt_count(host->shard, reason == MQTT_OK ? MQTT_METRIC_WILLS : MQTT_METRIC_REJECTED, 1);
        mqtt_machine_will_done(host->machine, publication->id);
    }
    run_lookups(host, now_ms);
    hosted_end_event(host->hosted);
}

static void written(struct mqtt_write *write, enum mqtt_reason reason)
{
    struct publication *publication = container_of(write, struct publication, write);
    struct host *host = publication->host;
    if (host != NULL && publication->call == NULL && reason == MQTT_UNAVAILABLE &&
        !mqtt_local(host->shard)->is_stopped) {
        mqtt_write(host->shard, write);
        return;
    }
    if (host != NULL) {
        conclude(host, publication, reason);
    }
    memory_free(publication);
}

static struct publication *new_publication(struct host *host, struct view bytes, int64_t id)
{
    assert(bytes.data != NULL);
    struct publication *publication = memory_new(sizeof *publication + bytes.length);
    *publication = (struct publication){
        .write.done = written, .host = host, .serial = ++host->serial, .id = id};
    bytes.data = memcpy(publication->bytes, bytes.data, bytes.length);
    mqtt_data_decode(&mqtt_message_type, bytes, NULL, &publication->write.message);
    list_push_back(publication->write.message.retain ? &host->retains : &host->others,
                   &publication->link);
    return publication;
}

/* At a limit, a message is rejected only if its publisher can be told. Returns whether to write
 * it. */
static bool reserve(struct host *host, struct publication *publication)
{
    struct mqtt_message *message = &publication->write.message;
    struct mqtt_usage growth;
    if (!message->retain) {
        return true;
    }
    bool is_large = mqtt_record_max_bytes(message) > hosted_max_batch_bytes(host->hosted) / 2;
    if (is_large || !mqtt_machine_may_retain(host->machine, message, &host->reserved, &growth)) {
        publication->is_over_limit = publication->call == NULL || message->qos == 0;
        message->retain = false;
        problem_note(
            PROBLEM_MQTT_REJECTED, ABOUT(.subject = VIEW_LITERAL("retained messages")),
            "Cannot retain the MQTT message of topic \"%.*s\": %s. It is %s.",
            VIEW_PRINT(message->topic),
            is_large ? "it is too large"
                     : "ottla.mqtt.max.retained.messages or 1/8 of ottla.memory.bytes is reached",
            publication->is_over_limit ? "published unretained" : "rejected");
        return publication->is_over_limit;
    }
    publication->growth = growth;
    host->reserved.retained += growth.retained;
    host->reserved.retained_bytes += growth.retained_bytes;
    return true;
}

static void deny_will(struct shard_task *task)
{
    written(&container_of(task, struct publication, denial)->write, MQTT_NOT_AUTHORIZED);
}

static void publish_will(void *owner, int64_t id, struct view will)
{
    struct host *host = owner;
    struct publication *publication = new_publication(host, will, id);
    struct mqtt_message *message = &publication->write.message;
    message->timestamp_ms = clock_wall_ms();
    if (mqtt_topic_is_valid(message->topic) && mqtt_may_publish(host->shard, message, "MqttWill")) {
        reserve(host, publication);
        mqtt_write(host->shard, &publication->write);
    } else {
        publication->denial.run = deny_will;
        shard_defer(host->shard, &publication->denial);
    }
}

static void retain_all(struct host *host, struct mqtt_call *call)
{
    const struct mqtt_state_request *request = call->call.request;
    struct mqtt_state_response *response = &call->response.state;
    response->results_count = request->operations_count;
    response->results =
        arena_take(call->call.arena, (size_t)request->operations_count, sizeof *response->results);
    assert(response->results != NULL);
    call->writes = request->operations_count + 1;
    list_push_back(&host->writing, &call->link);
    for (int32_t i = 0; i < request->operations_count; i++) {
        struct view body = request->operations[i].body;
        struct publication *publication =
            new_publication(host, body.data != NULL ? body : VIEW_EMPTY, i);
        publication->call = call;
        if (mqtt_topic_is_valid(publication->write.message.topic) && reserve(host, publication)) {
            mqtt_write(host->shard, &publication->write);
        } else {
            written(&publication->write, MQTT_QUOTA_EXCEEDED);
        }
    }
    end_write(host, call);
}

static int16_t disconnect(struct host *host, const struct disconnect_mqtt_request *request)
{
    if (request->retained_topic.data != NULL) {
        return mqtt_machine_remove_retained(host->machine, request->retained_topic)
                   ? KAFKA_NONE
                   : KAFKA_RESOURCE_NOT_FOUND;
    }
    const struct mqtt_session *session = mqtt_machine_session(host->machine, request->client_id);
    if (session == NULL || (session->lease == 0 && !request->ends_session)) {
        return KAFKA_RESOURCE_NOT_FOUND;
    }
    if (session->lease != 0) {
        const struct mqtt_close_request close = {.shard = session->shard,
                                                 .connection = session->connection,
                                                 .reason = MQTT_ADMINISTRATIVE};
        mqtt_close_remote(host->shard, session->node, &close, NULL, NULL);
    }
    if (request->ends_session) {
        mqtt_machine_end_session(host->machine, request->client_id);
    }
    return KAFKA_NONE;
}

static struct host *host_of(const void *machine)
{
    return mqtt_machine_owner(machine);
}

static void request(void *machine, struct coordinator_call *base)
{
    struct host *host = host_of(machine);
    struct mqtt_call *call = container_of(base, struct mqtt_call, call);
    const struct mqtt_state_request *state = base->request;
    if (base->api == API_DESCRIBE_MQTT) {
        mqtt_machine_describe(host->machine, base->request, base->arena, &call->response.describe);
        respond(host, call);
    } else if (base->api == API_DISCONNECT_MQTT) {
        call->error = disconnect(host, base->request);
        respond(host, call);
    } else if (state->operations_count > 0 && state->operations[0].kind == MQTT_RETAIN) {
        retain_all(host, call);
    } else if (state->operations_count > 0 && state->operations[0].kind == MQTT_LOOKUP) {
        call->awaited = host->serial;
        list_push_back(&host->lookups, &call->link);
        run_lookups(host, base->context.now_ms);
    } else {
        run_operations(host, call, base->context.now_ms);
    }
}

static void reject(struct coordinator_call *call, enum kafka_error error)
{
    assert(error != KAFKA_NONE);
    container_of(call, struct mqtt_call, call)->error = (int16_t)error;
    call->answered(call, call->api, NULL);
}

static void append(void *owner, const struct coordinator_batch *batch)
{
    hosted_append(((struct host *)owner)->hosted, batch);
}

static void *create(struct hosted *hosted)
{
    struct host *host = memory_new_zero(1, sizeof *host);
    host->hosted = hosted;
    host->shard = hosted_shard(hosted);
    const struct broker *broker = host->shard->broker;
    assert(broker->mqtt != NULL);
    /* Other services do not lower these limits: at them, a retained message may be lost. */
    size_t state_bytes = mqtt_memory(host->shard, MEMORY_STORED)->max_bytes / 2;
    const struct mqtt_machine_host services = {
        .owner = host,
        .append = append,
        .publish = publish_will,
        .limits.sessions = (size_t)config_int(broker->config, CONFIG_OTTLA_MQTT_MAX_SESSIONS),
        .limits.retained =
            (size_t)config_int(broker->config, CONFIG_OTTLA_MQTT_MAX_RETAINED_MESSAGES),
        .limits.session_bytes = state_bytes,
        .limits.retained_bytes = state_bytes,
        .lease_ms = config_int(broker->config, CONFIG_OTTLA_MQTT_NODE_TIMEOUT_MS)};
    host->machine = mqtt_machine_new(&services);
    list_init(&host->retains);
    list_init(&host->others);
    list_init(&host->writing);
    list_init(&host->lookups);
    list_init(&host->committing);
    return host->machine;
}

static void report(struct host *host, struct mqtt_usage now)
{
    struct mqtt_usage old = host->reported;
    mqtt_count(host->shard, MQTT_METRIC_SESSIONS, (int64_t)(now.sessions - old.sessions));
    mqtt_count(host->shard, MQTT_METRIC_RETAINED, (int64_t)(now.retained - old.retained));
    mqtt_count(
        host->shard, MQTT_METRIC_STATE_BYTES,
        (int64_t)(now.session_bytes + now.retained_bytes - old.session_bytes - old.retained_bytes));
    memory_pool_charge(mqtt_memory(host->shard, MEMORY_STORED), &host->charged_bytes,
                       now.session_bytes + now.retained_bytes);
    host->reported = now;
}

static void destroy(void *machine)
{
    struct host *host = host_of(machine);
    list_append_all(&host->others, &host->retains);
    LIST_EACH(struct publication, publication, &host->others, link) {
        publication->host = NULL;
    }
    list_append_all(&host->committing, &host->writing);
    list_append_all(&host->committing, &host->lookups);
    LIST_EACH(struct mqtt_call, call, &host->committing, link) {
        list_remove(&call->link);
        reject(&call->call, KAFKA_NOT_COORDINATOR);
    }
    report(host, (struct mqtt_usage){0});
    mqtt_machine_free(host->machine);
    free(host);
}

static void replay(void *machine, int64_t producer_id, struct view key, struct view value)
{
    (void)producer_id; /* no transaction writes to this topic */
    if (!mqtt_machine_replay(machine, key, value) && mqtt_may_log(host_of(machine)->shard)) {
        log_warn("mqtt", "Skipping a record of __mqtt_state that cannot be decoded.");
    }
}

static void loaded(void *machine, int64_t now_ms)
{
    mqtt_machine_loaded(machine, now_ms);
    report(host_of(machine), mqtt_machine_usage(machine));
}

static enum coordinator_confirmation confirmation(const struct coordinator_call *call)
{
    assert(call->type == &mqtt_coordinator_type);
    return CONFIRM_AFTER;
}

static void flush(void *machine)
{
    mqtt_machine_flush(machine);
    report(host_of(machine), mqtt_machine_usage(machine));
}

static void committed(void *machine, uint64_t batch_id, int64_t now_ms)
{
    struct host *host = host_of(machine);
    (void)now_ms;
    assert(batch_id > host->committed);
    host->committed = batch_id;
    mqtt_machine_committed(host->machine, batch_id);
    respond_committed(host);
}

const struct coordinator_type mqtt_coordinator_type = {
    .topic = TOPIC_MQTT_STATE,
    .subjects = "MQTT sessions",
    .create = create,
    .destroy = destroy,
    .replay = replay,
    .loaded = loaded,
    .request = request,
    .reject = reject,
    .confirmation = confirmation,
    .flush = flush,
    .committed = committed,
    .tick = mqtt_machine_tick,
    .next_deadline_ms = mqtt_machine_deadline_ms,
    .clock_set = mqtt_machine_clock_set,
};
