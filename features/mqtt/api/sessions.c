/* Passes requests to the shard of the MQTT coordinator, or to that of a connection. A client's
 * request goes to the coordinator's node first. */
#include <assert.h>

#include "broker/api/access.h"
#include "features/mqtt/api/handlers.h"
#include "features/mqtt/coordinator/machine.h"
#include "features/mqtt/host.h"
#include "features/mqtt/node.h"
#include "broker/request/authorize.h"
#include "broker/request/fan_out.h"
#include "broker/request/node_call.h"
#include "protocol/mqtt/record.h"

enum { FORWARD_TIMEOUT_MS = 5000 };

struct coordinator_part {
    struct part part;
    struct mqtt_call call;
    struct arena arena;
};

struct forwarded {
    struct node_call call;
    struct request *request;
};

static void respond(struct request *request)
{
    struct coordinator_part *part = request->state;
    struct arena arena = part->arena;
    if (part->call.error != KAFKA_NONE) {
        access_respond_with_error(request, part->call.error);
    } else {
        request_answer(request, request->home, &part->call.response);
    }
    arena_free(&arena);
}

static void answered(struct coordinator_call *call, enum api_key api, const void *response)
{
    (void)response; /* the result is in the part */
    assert(api == call->api);
    part_done(call->shard, &container_of(call, struct coordinator_part, call.call)->part);
}

static void run_part(struct shard *shard, struct part *part)
{
    coordinators_call(shard, part->group_id, 0,
                      &container_of(part, struct coordinator_part, part)->call.call);
}

/* A payload is shown only to a client that could also fetch its record. */
static void described(struct request *request, const struct describe_mqtt_response *response)
{
    struct mqtt_message message;
    if (mqtt_data_decode(&mqtt_message_type, response->message, NULL, &message) &&
        !request_may(request, request->home, ACL_READ, ACL_TOPIC, message.kafka_topic)) {
        access_respond_with_error(request, KAFKA_TOPIC_AUTHORIZATION_FAILED);
    } else if (response->progress.data != NULL || response->subscriptions.data != NULL) {
        mqtt_backlog_respond(request, response);
    } else {
        request_answer(request, request->home, response);
    }
}

static void returned(struct node_call *call, const void *response)
{
    struct request *request = container_of(call, struct forwarded, call)->request;
    assert(call->shard == request->home);
    if (response == NULL) {
        access_respond_with_error(request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    } else if (request->api_key == API_DESCRIBE_MQTT) {
        described(request, response);
    } else {
        request_answer(request, request->home, response);
    }
}

static void forward(struct request *request, const struct topic_image *topic)
{
    assert(request->api_key != API_MQTT_STATE);
    if (topic != NULL) {
        struct forwarded *forwarded = request_take(request, 1, sizeof *forwarded);
        forwarded->request = request;
        forwarded->call = (struct node_call){.node = node_call_leader(request->home, topic, 0),
                                             .api_key = request->api_key,
                                             .timeout_ms = FORWARD_TIMEOUT_MS,
                                             .done = returned};
        node_call(request->home, &forwarded->call, request->message);
    } else if (request->api_key == API_DESCRIBE_MQTT) {
        request_answer(request, request->home, &describe_mqtt_response_default);
    } else {
        access_respond_with_error(request, KAFKA_RESOURCE_NOT_FOUND);
    }
}

void mqtt_coordinator_handle(struct request *request)
{
    const struct topic_image *topic = mqtt_state_topic(request->home);
    if (request->connection != NULL) {
        forward(request, topic);
    } else if (topic == NULL) {
        access_respond_with_error(request, KAFKA_NOT_COORDINATOR);
    } else {
        struct coordinator_part *part = request_take(request, 1, sizeof *part);
        struct fan_out *fan = fan_out_begin(request, run_part, respond);
        request->state = part;
        arena_init(&part->arena, SIZE_MAX);
        part->call.call = (struct coordinator_call){.type = &mqtt_coordinator_type,
                                                    .api = request->api_key,
                                                    .request = request->message,
                                                    .arena = &part->arena,
                                                    .answered = answered};
        fan_out_add(fan, &part->part, topic, 0);
        fan_out_go(fan);
    }
}

static void close_here(struct shard *shard, struct mail *mail)
{
    struct request *request = request_of_mail(mail);
    const struct mqtt_close_request *message = request->message;
    enum mqtt_reason reason =
        message->reason == MQTT_TAKEN_OVER ? MQTT_TAKEN_OVER : MQTT_ADMINISTRATIVE;
    const struct mqtt_close_response response = {
        .is_found = shard->broker->mqtt->close_connection(shard, message->connection, reason)};
    request_answer(request, shard, &response);
}

void mqtt_close_handle(struct request *request)
{
    const struct mqtt_close_request *message = request->message;
    assert(request->connection == NULL);
    const struct broker *broker = request->home->broker;
    request_send(request, &broker->shards[(uint32_t)message->shard % (uint32_t)broker->shard_count],
                 close_here);
}
