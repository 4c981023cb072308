/* StartScrub and DescribeScrub, for the scrubber of this broker. */
#include "broker/replica/admin.h"
#include "messages/scrub.h"

#include "broker/api/extensions/handlers.h"
#include "broker/node.h"
#include "broker/store/remote_node.h"
#include "broker/request/request.h"
#include "messages/errors.h"

void start_scrub_handle(struct request *request)
{
    const struct start_scrub_request *body = request->message;
    const struct broker *broker = request->home->broker;
    struct start_scrub_response response = start_scrub_response_default;
    if (body->reads_remote && (broker->remote == NULL || broker->remote->store == NULL)) {
        response.error_code = KAFKA_INVALID_REQUEST;
        response.error_message = VIEW_LITERAL("A remote scrub needs ottla.remote.url.");
    } else {
        scrubber_start(broker->scrubber, body->reads_remote);
    }
    request_answer(request, request->home, &response);
}

static const char *state_name(const struct scrub_status *status)
{
    if (status->is_running) {
        return status->bytes_per_second > 0 ? "running" : "paused";
    }
    return status->pass.is_incomplete ? "interrupted" : "idle";
}

void describe_scrub_handle(struct request *request)
{
    const struct scrub_status status = scrubber_status(request->home->broker->scrubber);
    const struct describe_scrub_response response = {
        .state = view_text(state_name(&status)),
        .age_ms = status.pass.completed_ms > 0 ? status.age_ms : -1,
        .read_bytes = status.pass.read_bytes,
        .corrupt_ranges = status.pass.corrupt_ranges,
        .errors = status.pass.errors,
        .problem = view_text(status.problem.text)};
    request_answer(request, request->home, &response);
}
