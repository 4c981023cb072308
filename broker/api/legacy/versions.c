/* One struct holds all versions of a message, so a change of version is a decode and an encode. */
#include "broker/api/legacy/versions.h"

#include <assert.h>

#include "broker/node.h"

int16_t first_served_version(const struct broker *broker, const struct api *api)
{
    bool is_enabled = config_bool(broker->config, CONFIG_OTTLA_LEGACY_VERSIONS_ENABLE);
    return is_enabled ? api->request->first_version : api->first_version;
}

struct view legacy_upgraded_body(struct request *request)
{
    const struct api *api = request->api;
    struct buffer bytes = {0};
    assert(request_is_legacy(request));
    /* the later version has every field of a forwarded API */
    message_encode_valid(api->request, api->first_version, request->message, &bytes);
    return buffer_move_to_arena(&bytes, &request->arena);
}

void *legacy_decode_response(struct request *request, struct view body)
{
    const struct api *api = request->api;
    assert(request_is_legacy(request));
    void *response = request_take(request, 1, api->response->body->size_bytes);
    enum status status =
        message_decode(api->response, api->first_version, &body, &request->arena, response);
    return status == STATUS_OK ? response : NULL;
}
