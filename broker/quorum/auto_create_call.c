/* A PeerAutoCreate request carries the keys that this broker's configuration sets. */
#include "broker/quorum/auto_create_call.h"

#include <assert.h>

#include "broker/controller/controller.h"
#include "broker/node.h"
#include "io/problems.h"
#include "messages/api_keys.h"
#include "messages/peer_controller.h"

enum { MAX_SETTINGS = 32, CREATE_TOPICS_VERSION = 7, RESPONSE_BYTES = 1024 * 1024 };

void auto_create_encode(const struct broker *broker, struct view *names, int32_t count,
                        struct buffer *body)
{
    struct peer_auto_create_request_setting settings[MAX_SETTINGS];
    struct peer_auto_create_request request = {
        .names = names, .names_count = count, .settings = settings};
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        enum config_key key = (enum config_key)(BROKER_CONFIG_FIRST + i);
        if (config_origin(broker->config, key) != CONFIG_ORIGIN_DEFAULT &&
            controller_auto_create_uses(key)) {
            assert(request.settings_count < MAX_SETTINGS);
            settings[request.settings_count++] = (struct peer_auto_create_request_setting){
                view_text(config_keys[key].name), config_int(broker->config, key)};
        }
    }
    body->length = 0;
    /* a client's request cannot hold a longer name */
    message_encode_valid(&peer_auto_create_request_type, 0, &request, body);
}

void auto_create_call(struct shard *shard, struct controller_call *call, struct view name,
                      struct buffer *body)
{
    assert(call->done != NULL);
    auto_create_encode(shard->broker, &name, 1, body);
    *call = (struct controller_call){.api_key = API_PEER_AUTO_CREATE,
                                     .repeatable = true,
                                     .body = buffer_view(body),
                                     .done = call->done};
    controller_call(shard, call);
}

void auto_create_call_as(struct shard *shard, struct controller_call *call,
                         struct create_topics_request_creatable_topic *topic, struct buffer *body)
{
    const struct create_topics_request request = {
        .topics = topic, .topics_count = 1, .timeout_ms = CONTROLLER_CALL_ANSWER_MS};
    *call = (struct controller_call){API_CREATE_TOPICS, CREATE_TOPICS_VERSION, .repeatable = true,
                                     .done = call->done};
    controller_call_message(shard, call, &create_topics_request_type, &request, body);
}

int16_t auto_create_result(const struct controller_call *call, struct view body)
{
    struct peer_auto_create_response by_name;
    struct create_topics_response response;
    struct arena arena;
    int16_t error = KAFKA_LEADER_NOT_AVAILABLE;
    arena_init(&arena, RESPONSE_BYTES);
    if (call->api_key == API_CREATE_TOPICS) {
        if (message_decode(&create_topics_response_type, CREATE_TOPICS_VERSION, &body, &arena,
                           &response) == STATUS_OK &&
            response.topics_count == 1) {
            error = response.topics[0].error_code;
        }
    } else if (message_decode(&peer_auto_create_response_type, 0, &body, &arena, &by_name) ==
                   STATUS_OK &&
               by_name.error_codes_count == 1) {
        error = by_name.error_codes[0];
    }
    arena_free(&arena);
    return error;
}

void auto_create_report(struct view name, int16_t error)
{
    if (error != KAFKA_NONE && error != KAFKA_INVALID_TOPIC_EXCEPTION &&
        !kafka_error_is_retriable(error)) {
        problem_note(PROBLEM_PARTITIONS_CREATE, ABOUT(.subject = name, .topic = name),
                     "Topic %.*s cannot be created on its first use: %s.", VIEW_PRINT(name),
                     kafka_error_name(error));
    }
}
