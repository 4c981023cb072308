/* The part of a DescribeAges response that a share partition fills: the records that it waits
 * for. */
#ifndef OTTLA_BROKER_API_EXTENSIONS_QUEUE_WAITS_H
#define OTTLA_BROKER_API_EXTENSIONS_QUEUE_WAITS_H

#include "messages/steering.h"

enum { QUEUE_MAX_WAITS = 6, QUEUE_WAIT_KEY_BYTES = 36 };

struct queue_waits {
    struct view group;
    bool may_read; /* the client may see keys */
    struct describe_ages_response_age *out;
    /* Room for what `out` refers to. */
    struct describe_ages_response_wait items[QUEUE_MAX_WAITS];
    uint8_t keys[QUEUE_MAX_WAITS][QUEUE_WAIT_KEY_BYTES];
};

#endif
