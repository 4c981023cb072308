/* UnregisterController. */
#include "broker/api/handlers.h"
#include "broker/request/request.h"

void unregister_controller_handle(struct request *request)
{
    request_refuse(request, "this API key is not supported");
}
