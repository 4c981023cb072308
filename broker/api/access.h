/* The authorization column of the API table, and the checks that the dispatcher makes from it. */
#ifndef OTTLA_BROKER_API_ACCESS_H
#define OTTLA_BROKER_API_ACCESS_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/security/acl.h"

struct request;
struct service;

enum access_kind {
    ACCESS_OPEN = 1, /* needs no ACL and no login */
    ACCESS_LOGIN,    /* needs no ACL */
    ACCESS_WHOLE, /* the dispatcher checks the cluster, or the groupId or transactionalId field */
    ACCESS_EACH,  /* the handler checks each resource (broker/request/authorize.h) */
};

struct access {
    enum access_kind kind;
    enum acl_operation operation; /* with ACCESS_EACH, the main one */
    enum acl_resource resource;
};

/* Whether the decoded request may go on to its handler. If not, it has got its response. */
bool access_check(const struct service *service, struct request *request);

/* Responds with this top-level error and defaults in all other fields. */
void access_respond_with_error(struct request *request, int16_t error);

/* The same with a null top-level error message, whatever its default is. */
void access_respond_without_message(struct request *request, int16_t error);

/* That response, in the request's arena. */
void *access_error_response(struct request *request, int16_t error);

#endif
