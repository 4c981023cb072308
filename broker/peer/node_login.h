/* The client side of Kafka's SASL requests, with which a node logs in to another one. It does no
 * I/O: each step turns a response into the next request. */
#ifndef OTTLA_BROKER_PEER_NODE_LOGIN_H
#define OTTLA_BROKER_PEER_NODE_LOGIN_H

#include "broker/security/node_security.h"
#include "security/sasl.h"

/* Of both requests. Their responses have a header of four bytes. */
enum { NODE_LOGIN_VERSION = 1 };

struct node_login {
    struct sasl_exchange *exchange; /* has the failure */
    enum sasl_mechanism mechanism;
    int16_t api_key;       /* of the request to send */
    struct buffer request; /* its body */
};

/* Makes the first request. */
void node_login_begin(struct node_login *login, const struct dial_security *dial, const char *host);

/* Takes the body of the response; with SASL_CONTINUE there is another request to send. It may
 * block if exchange->may_block is set. */
enum sasl_outcome node_login_step(struct node_login *login, struct view response);

/* Releases its memory. */
void node_login_end(struct node_login *login);

#endif
