/* AlterMirror and UpdateMirror: commands of the controller (broker/controller/mirrors.h). */
#include <assert.h>

#include "broker/api/controller_request.h"
#include "features/mirror/api/handlers.h"
#include "broker/controller/mirrors.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/replica/peer_service.h"
#include "messages/api_keys.h"

static enum status alter(const struct controller *controller, struct request *request,
                         struct record_list *records, void *response)
{
    assert(request->api_key == API_ALTER_MIRROR);
    struct refusal refusal = controller_alter_mirror(
        controller, request->message, (int64_t)divergence_min_term(), &request->arena, records);
    *(struct alter_mirror_response *)response = (struct alter_mirror_response){
        .error_code = (int16_t)refusal.error, .error_message = refusal.why};
    return STATUS_OK;
}

static void fail_alter(void *response, int16_t error)
{
    *(struct alter_mirror_response *)response = (struct alter_mirror_response){.error_code = error};
}

void alter_mirror_handle(struct request *request)
{
    static const struct controller_request_kind kind = {alter, fail_alter};
    controller_request_start(request, &kind);
}

static enum status update(const struct controller *controller, struct request *request,
                          struct record_list *records, void *response)
{
    assert(request->api_key == API_UPDATE_MIRROR);
    return controller_update_mirror(controller, request->message, (int64_t)divergence_min_term(),
                                    &request->arena, records, response);
}

static void fail_update(void *response, int16_t error)
{
    *(struct update_mirror_response *)response =
        (struct update_mirror_response){.error_code = error};
}

bool update_mirror_check(struct request *request)
{
    if (request->connection->is_service) {
        return true;
    }
    request_refuse(request, "UpdateMirror is for a node's own mirror threads");
    return false;
}

void update_mirror_handle(struct request *request)
{
    static const struct controller_request_kind kind = {update, fail_update};
    controller_request_start(request, &kind);
}
