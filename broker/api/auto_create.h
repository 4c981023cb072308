/* Topics that come into being because somebody asks for them: auto.create.topics.enable, and the
 * internal topics. All names of a request are made together by one command of the node that leads
 * the metadata log (quorum/auto_create_call.h).
 */
#ifndef OTTLA_BROKER_API_AUTO_CREATE_H
#define OTTLA_BROKER_API_AUTO_CREATE_H

#include <stdint.h>

#include "broker/quorum/controller_call.h"
#include "broker/request/request.h"

struct auto_create {
    struct controller_call call;
    struct request *request;
    struct view *names;
    int16_t *errors;              /* one for each name */
    int32_t count;
    int32_t capacity;
    int32_t next;                 /* the first name whose error was not asked for */
    void (*done)(struct auto_create *create);
};

/* Starts with no names. Memory comes from the request. */
void auto_create_begin(struct auto_create *create, struct request *request);

/* Adds a name that was not found. It must live as long as the request. */
void auto_create_add(struct auto_create *create, struct view name);

/* Makes what was added; `done` runs on the request's home shard, at once when nothing was. */
void auto_create_go(struct auto_create *create, void (*done)(struct auto_create *create));

/* After that, the error to report for a name; call it once for each name, and for the added ones in
 * the order in which they were added. `exists`: the topic is there now. A missing name that was not
 * added is UNKNOWN_TOPIC_OR_PARTITION, or INVALID_TOPIC_EXCEPTION when no topic may have it. */
int16_t auto_create_next_error(struct auto_create *create, struct view name, bool exists);

#endif
