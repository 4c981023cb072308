/* Retriable errors are left out, because they describe the cluster, as in a rolling restart. */
#include "broker/net/clients/failures.h"

#include <stdio.h>

#include "broker/net/connection.h"
#include "io/problems.h"
#include "messages/errors.h"
#include "protocol/steering.h"

enum { SUBJECT_BYTES = 2 * CLIENT_MAX_NAME_BYTES + 4 };

/* The protocol steers a sound client with these, after a rebalance or a change of leader. */
static bool is_recoverable(int16_t code)
{
    return code == KAFKA_MEMBER_ID_REQUIRED || code == KAFKA_REBALANCE_IN_PROGRESS ||
           code == KAFKA_UNKNOWN_MEMBER_ID || code == KAFKA_ILLEGAL_GENERATION ||
           code == KAFKA_FENCED_MEMBER_EPOCH || code == KAFKA_STALE_MEMBER_EPOCH ||
           code == KAFKA_GROUP_ID_NOT_FOUND || code == KAFKA_OFFSET_OUT_OF_RANGE ||
           code == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER || code == KAFKA_UNKNOWN_PRODUCER_ID ||
           code == KAFKA_DUPLICATE_SEQUENCE_NUMBER || code == KAFKA_OPERATION_NOT_ATTEMPTED ||
           code == KAFKA_INVALID_RECORD_STATE || code == KAFKA_REBOOTSTRAP_REQUIRED;
}

void client_failed_request(const struct connection *connection, struct view client_id,
                           const char *api, int16_t code, struct view topic)
{
    if (code == KAFKA_NONE || kafka_error_is_retriable(code) || is_recoverable(code)) {
        return;
    }
    const char *user = connection->principal != NULL ? connection->principal : "ANONYMOUS";
    struct view name = client_application_name(client_id);
    name.length = name.length < CLIENT_MAX_NAME_BYTES ? name.length : CLIENT_MAX_NAME_BYTES;
    char subject[SUBJECT_BYTES];
    (void)snprintf(subject, sizeof subject, "%.*s (%s)", VIEW_PRINT(name), user);
    problem_note(PROBLEM_CLIENT_FAILING, ABOUT(.subject = view_text(subject), .topic = topic),
                 "Client \"%.*s\" of user \"%.*s\" at %.*s keeps getting %s in %s%s%.*s.",
                 VIEW_PRINT(name), CLIENT_MAX_NAME_BYTES, user,
                 VIEW_PRINT(address_host(view_text(connection->address))), kafka_error_name(code),
                 api, topic.data != NULL ? ", for topic " : "",
                 VIEW_PRINT(topic.data != NULL ? topic : VIEW_EMPTY));
}

void client_failed_login(struct view listener, struct view address, struct view user,
                         const char *reason)
{
    const struct view host = address_host(address);
    char subject[SUBJECT_BYTES];
    char as_user[SUBJECT_BYTES] = "";
    (void)snprintf(subject, sizeof subject, "%.*s (%.*s)", VIEW_PRINT(host), VIEW_PRINT(listener));
    if (user.data != NULL) {
        user.length = user.length < CLIENT_MAX_NAME_BYTES ? user.length : CLIENT_MAX_NAME_BYTES;
        (void)snprintf(as_user, sizeof as_user, " as user \"%.*s\"", VIEW_PRINT(user));
    }
    problem_note(PROBLEM_CLIENT_REJECTED, ABOUT(.subject = view_text(subject)),
                 "A client at %.*s keeps failing to connect to listener %.*s%s: %s.",
                 VIEW_PRINT(host), VIEW_PRINT(listener), as_user, reason);
}
