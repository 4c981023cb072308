/* ListChanges. It needs Alter on the cluster, because the lines name resources of every kind, and
 * such a user could grant itself any right. */
#include "broker/api/access.h"
#include "broker/api/extensions/handlers.h"
#include "broker/diagnostics/change_log.h"
#include "broker/diagnostics/diagnostics.h"
#include "broker/request/request.h"
#include "messages/errors.h"
#include "messages/steering.h"
#include "protocol/steering.h"

struct listing {
    struct change_query query;
    struct request *request;
};

static void respond(struct shard *shard, struct mail *mail)
{
    struct listing *listing = container_of(mail, struct listing, query.mail);
    struct buffer lines = listing->query.lines;
    const struct list_changes_response response = {.is_incomplete = listing->query.is_incomplete,
                                                   .lines = buffer_view(&lines)};
    request_answer(listing->request, shard, &response);
    buffer_free(&lines);
}

void list_changes_handle(struct request *request)
{
    const struct list_changes_request *message = request->message;
    const struct diagnostics *diagnostics = request->home->broker->diagnostics;
    if (diagnostics == NULL || message->limit < 1 || message->limit > CHANGES_MAX_LISTED) {
        access_respond_with_error(request, KAFKA_INVALID_REQUEST);
        return;
    }
    struct listing *listing = request_take(request, 1, sizeof *listing);
    *listing = (struct listing){{{.run = respond}, request->home, message->search, message->limit},
                                request};
    change_log_read(diagnostics_changes(diagnostics), &listing->query);
}
