/* PeerFormatLevel: the sender's format level has risen. The requests behind it on the connection
 * may carry data of that level, so the data directory is marked before this handler returns. */
#include <assert.h>

#include "broker/api/handlers.h"
#include "broker/metadata/format_level.h"
#include "broker/node.h"
#include "broker/peer/node_level.h"
#include "broker/request/request.h"
#include "messages/peer.h"

void peer_format_level_handle(struct request *request)
{
    const struct peer_format_level_request *message = request->message;
    assert(request->connection->peer != NULL);
    if (message->level < FORMAT_LEVEL_FIRST || message->level > FORMAT_LEVEL_LATEST) {
        request_refuse(request, "this build does not read the peer's format level");
        return;
    }
    node_level_raise(request->home->broker, message->level);
    request_finish_silently(request, request->home, false);
}
