/* BrokerRegistration (KIP-631), as it comes through PeerForward to the node that leads the metadata
 * log: one command with one record, whose offset is the registration's epoch. */
#include <assert.h>

#include "broker/api/forward.h"
#include "broker/api/handlers.h"
#include "broker/node.h"
#include "broker/peer/liveness.h"
#include "broker/peer/peers.h"
#include "broker/request/request.h"
#include "broker/controller/controller.h"
#include "broker/quorum/metadata_log.h"
#include "messages/broker_registration.h"
#include "messages/errors.h"

struct registration_command {
    struct metadata_command command;
    struct request *request;
    int64_t epoch;
    bool is_duplicate;
};

/* Whether another process with this id is registered, and is the one that this node hears. A late
 * request of a process that has ended would otherwise unregister its successor. */
static bool is_duplicate(const struct broker *broker, const struct image *image,
                         const struct broker_registration_request *message)
{
    int32_t id = message->broker_id;
    const struct register_broker_record *known = image_find_broker(image, id);
    if (known == NULL || uuid_equal(known->incarnation_id, message->incarnation_id)) {
        return false;
    }
    return id == broker->node_id
               ? uuid_equal(known->incarnation_id, broker->self.incarnation)
               : peers_is_alive(broker, id) &&
                     liveness_knows_process(broker->liveness, id, known->incarnation_id);
}

static void run(struct metadata_command *command, struct image *image,
                struct record_list *records)
{
    struct registration_command *registration =
        container_of(command, struct registration_command, command);
    const struct broker *broker = command->wait.from->broker;
    const struct controller controller = {image};
    registration->is_duplicate = is_duplicate(broker, image, registration->request->message);
    if (registration->is_duplicate) {
        return;
    }
    enum status status = controller_register_broker(
        &controller, registration->request->message, metadata_next_offset(broker),
        &registration->request->arena, records, &registration->epoch);
    assert(status == STATUS_OK);
    (void)status;
}

static void ended(struct metadata_command *command, int16_t error)
{
    struct registration_command *registration =
        container_of(command, struct registration_command, command);
    struct request *request = registration->request;
    struct broker_registration_response response = broker_registration_response_default;
    if (error == KAFKA_NOT_CONTROLLER && forward_after_all(request)) {
        return;
    }
    if (error == KAFKA_NONE && registration->is_duplicate) {
        error = KAFKA_DUPLICATE_BROKER_REGISTRATION;
    }
    response.error_code = error;
    response.broker_epoch = error == KAFKA_NONE ? registration->epoch : -1;
    request_answer(request, request->home, &response);
}

void broker_registration_handle(struct request *request)
{
    const struct broker_registration_request *message = request->message;
    if (!view_is(message->cluster_id, request->home->broker->cluster_id)) {
        struct broker_registration_response response = broker_registration_response_default;
        response.error_code = KAFKA_INCONSISTENT_CLUSTER_ID;
        request_answer(request, request->home, &response);
        return;
    }
    if (message->broker_id < 0) {
        struct broker_registration_response response = broker_registration_response_default;
        response.error_code = KAFKA_INVALID_REQUEST;
        request_answer(request, request->home, &response);
        return;
    }
    struct registration_command *registration = request_take(request, 1, sizeof *registration);
    registration->request = request;
    registration->command.run = run;
    registration->command.done = ended;
    metadata_submit(request->home, &registration->command);
}
