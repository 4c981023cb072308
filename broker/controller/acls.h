/* The controller commands that create and delete ACLs. They follow the rules of controller.h. */
#ifndef OTTLA_BROKER_CONTROLLER_ACLS_H
#define OTTLA_BROKER_CONTROLLER_ACLS_H

#include "broker/controller/controller.h"
#include "messages/create_acls.h"
#include "messages/delete_acls.h"

enum {
    ACLS_MAX = 100000,            /* in a cluster */
    ACLS_PER_REQUEST_MAX = 10000, /* creations or deletions, as in Kafka */
    ACL_TEXT_MAX_BYTES = 2048,    /* of a resource name, a principal or a host */
};

/* CreateAcls. An ACL that exists already is no error. */
MUST_USE enum status controller_create_acls(const struct controller *controller,
                                            const struct create_acls_request *request,
                                            struct arena *arena, struct record_list *records,
                                            struct create_acls_response *response);

/* DeleteAcls. A filter that exceeds a limit deletes nothing. */
MUST_USE enum status controller_delete_acls(const struct controller *controller,
                                            const struct delete_acls_request *request,
                                            struct arena *arena, struct record_list *records,
                                            struct delete_acls_response *response);

#endif
