/* AlterClientQuotas: a command of the controller (broker/controller/client_quotas.h). */
#include <assert.h>

#include "broker/api/controller_request.h"
#include "broker/api/handlers.h"
#include "broker/controller/client_quotas.h"
#include "messages/api_keys.h"

static enum status make(const struct controller *controller, struct request *request,
                        struct record_list *records, void *response)
{
    assert(request->api_key == API_ALTER_CLIENT_QUOTAS);
    return controller_alter_quotas(controller, request->message, &request->arena, records,
                                   response);
}

static void fail(void *response, int16_t error)
{
    struct alter_client_quotas_response *out = response;
    FAIL_RESULTS(out->entries, error);
}

void alter_client_quotas_refuse(struct request *request, int16_t error)
{
    const struct alter_client_quotas_request *message = request->message;
    struct alter_client_quotas_response response = {
        .entries = request_take(request, (size_t)message->entries_count, sizeof *response.entries),
        .entries_count = message->entries_count};
    for (int32_t i = 0; i < message->entries_count; i++) {
        bool has_room = client_quota_result(&message->entries[i],
                                            (struct refusal){(enum kafka_error)error, VIEW_NULL},
                                            &request->arena, &response.entries[i]);
        assert(has_room);
    }
    request_answer(request, request->home, &response);
}

void alter_client_quotas_handle(struct request *request)
{
    static const struct controller_request_kind kind = {.make = make, .fail = fail};
    controller_request_start(request, &kind);
}
