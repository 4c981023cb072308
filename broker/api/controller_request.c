/* The way of such a request: to shard 0 as a metadata command, and home again. */
#include "broker/api/controller_request.h"

#include <assert.h>
#include <string.h>

#include "broker/api/dispatch.h"
#include "broker/api/forward.h"
#include "broker/node.h"
#include "broker/quorum/metadata_log.h"
#include "broker/replica/status.h"
#include "broker/request/authorize.h"
#include "broker/request/request_quota.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "protocol/api_table.h"

struct controller_request {
    struct metadata_command command;
    struct request *request;
    void *response;
    const struct controller_request_kind *kind;
    bool has_results;
};

/* Older versions do not know THROTTLING_QUOTA_EXCEEDED: they succeed and are muted (KIP-599). */
static enum quota_mode mutation_mode(const struct request *request)
{
    int first_strict = request->api_key == API_CREATE_TOPICS   ? 6
                       : request->api_key == API_DELETE_TOPICS ? 5
                                                               : 3;
    return request->api_version >= first_strict ? QUOTA_STRICT : QUOTA_PERMISSIVE;
}

static bool client_may(void *client, enum acl_operation operation, enum acl_resource resource,
                       struct view name, bool is_quiet)
{
    const struct request *request = client;
    struct shard *here = &request->home->broker->shards[0];
    assert(request->message != NULL && !request->answered);
    return is_quiet ? request_may_quietly(request, here, operation, resource, name)
                    : request_may(request, here, operation, resource, name);
}

static void run(struct metadata_command *command, struct image *image,
                struct record_list *records)
{
    struct controller_request *asked = container_of(command, struct controller_request, command);
    struct mutation_quota quota;
    bool has_quota = mutation_quota_begin(&quota, asked->request, image_security(image)->quotas,
                                          mutation_mode(asked->request));
    const struct broker *broker = command->wait.from->broker;
    const struct controller controller = {.image = image,
                                          .ignores_case = replicas_ignore_case(broker),
                                          .admits = has_quota ? mutation_quota_admits : NULL,
                                          .quota = &quota,
                                          .may = client_may,
                                          .client = asked->request};
    enum status status =
        asked->kind->make(&controller, asked->request, records, asked->response);
    assert(status == STATUS_OK);
    (void)status;
    asked->has_results = true;
    if (quota.throttle_ms > 0) {
        const struct message_field *first = asked->request->api->response->body->fields;
        assert(strcmp(first->name, "throttleTimeMs") == 0);
        memcpy((char *)asked->response + first->offset, &quota.throttle_ms, sizeof(int32_t));
    }
    request_encode(asked->request, asked->response);
}

/* The response may point into metadata that has been freed since, so its bytes are read again. */
static void fail_results(struct controller_request *asked, int16_t error)
{
    struct request *request = asked->request;
    struct buffer first = request->answer;
    struct view body = request_answer_body(request);
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    request->answer = (struct buffer){0};
    if (asked->has_results && message_decode(request->api->response, request->api_version, &body,
                                             &arena, asked->response) != STATUS_OK) {
        request->silent = true;
        request->close_after = true;
    } else {
        asked->kind->fail(asked->response, error);
        request_encode(request, asked->response);
    }
    arena_free(&arena);
    buffer_free(&first);
}

static void ended(struct metadata_command *command, int16_t error)
{
    struct controller_request *asked = container_of(command, struct controller_request, command);
    assert(command->wait.from == asked->request->home);
    if (error == KAFKA_NOT_CONTROLLER && forward_after_all(asked->request)) {
        return;
    }
    const struct service *service =
        service_find(asked->request->home->broker, asked->request->api_key);
    if (error != KAFKA_NONE && !asked->has_results && service->refuse != NULL) {
        service->refuse(asked->request, error); /* `fail` would find no result to mark */
        return;
    }
    if (error != KAFKA_NONE) {
        fail_results(asked, error);
    } else if (asked->kind->settle != NULL) {
        asked->kind->settle(asked->request, asked->response);
        return;
    }
    request_go_home(asked->request, asked->request->home);
}

void controller_request_start(struct request *request, const struct controller_request_kind *kind)
{
    struct controller_request *asked = request_take(request, 1, sizeof *asked);
    assert(request->message != NULL);
    assert(kind->make != NULL && kind->fail != NULL);
    asked->request = request;
    asked->kind = kind;
    asked->response = request_take(request, 1, request->api->response->body->size_bytes);
    asked->command.run = run;
    asked->command.done = ended;
    metadata_submit(request->home, &asked->command);
}
