/* Keeps a group's last rebalance, and serves DescribeRebalance for groups of every type. */
#include "broker/coordinator/group/last_rebalance.h"

#include <assert.h>
#include <stdio.h>

#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/answers.h"
#include "broker/coordinator/group/modern/group.h"
#include "messages/extensions.h"

void last_rebalance_set(struct last_rebalance *last, int64_t now_ms, struct view member,
                        const char *reason)
{
    char text[REBALANCE_REASON_BYTES];
    assert(reason != NULL);
    if (member.data != NULL) {
        snprintf(text, sizeof text, "member %.*s %s", VIEW_PRINT(member), reason);
    } else {
        snprintf(text, sizeof text, "%s", reason);
    }
    coordinator_text_free(&last->reason);
    *last =
        (struct last_rebalance){now_ms, coordinator_text_copy(view_text(text)), last->count + 1};
}

void coordinator_handle_describe_rebalance(const struct request_context *request,
                                           const void *message)
{
    assert(request->api == API_DESCRIBE_REBALANCE);
    struct view id = ((const struct describe_rebalance_request *)message)->group_id;
    const struct modern_group *modern = modern_find(request->coordinator->modern, id);
    const struct consumer_group *classic = coordinator_group(request->coordinator, id);
    const struct last_rebalance *last = modern != NULL    ? &modern->last_rebalance
                                        : classic != NULL ? &classic->last_rebalance
                                                          : NULL;
    struct describe_rebalance_response response = describe_rebalance_response_default;
    if (last == NULL) {
        response.error_code = KAFKA_GROUP_ID_NOT_FOUND;
    } else if (last->reason.data != NULL) {
        response.time_ms = last->time_ms;
        response.reason = coordinator_answer_text(request->context->arena, last->reason);
    }
    coordinator_answer(request->coordinator, request->context->token, request->api, &response);
}
