/* The handlers of the APIs of mirrors. */
#ifndef OTTLA_FEATURES_MIRROR_API_HANDLERS_H
#define OTTLA_FEATURES_MIRROR_API_HANDLERS_H

#include <stdbool.h>

struct request;

/* Each takes over a request of its API. */
void alter_mirror_handle(struct request *request);
void describe_mirrors_handle(struct request *request);
void update_mirror_handle(struct request *request);

/* The check before a request is forwarded to the active controller. False: it has ended. */
bool update_mirror_check(struct request *request);

#endif
