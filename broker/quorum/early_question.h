/* A question to another node from one that does not run yet, and has no links: who votes on
 * metadata, or to which cluster they belong. Blocking harms nobody then.
 */
#ifndef OTTLA_BROKER_QUORUM_EARLY_QUESTION_H
#define OTTLA_BROKER_QUORUM_EARLY_QUESTION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/view.h"
#include "protocol/codec.h"

struct early_question {
    int16_t api_key;
    int16_t version; /* a flexible one */
    const struct message_type *type;
    const void *request;
    struct view frame; /* in place of the above: a request with its header */
};

struct early_target {
    struct view host;
    uint16_t port;
    const struct dial_security *dial; /* null: PLAINTEXT */
    bool is_this_node;                /* its certificate need not name the host */
    /* Whether a response is of use; if not, the next address is asked. Null: any is. */
    bool (*accepts)(void *context, struct view body);
    void *context;
    struct buffer *failures; /* if not null, gets a text with each address that failed, and why */
};

/* Asks each address of the host in turn. True with a response: *body is the message, in the bytes
 * of *answer, which was empty and is to be freed in any case. Blocks for the lookup, and for some
 * seconds at each address. */
MUST_USE bool early_question_ask(const struct early_question *question,
                                 const struct early_target *target, struct buffer *answer,
                                 struct view *body);

enum { EARLY_CLUSTER_VERSION = 1 };

/* Likewise, with DescribeCluster of that version: for the controllers, and for the cluster's id. */
MUST_USE bool early_question_cluster(const struct early_target *target, struct buffer *answer,
                                     struct view *body);

/* Whether a TCP connection can be made there. */
bool early_question_connects(const struct early_target *target);

#endif
