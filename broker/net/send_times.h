/* Times the sending of a connection's responses, on a node with detail counters. */
#ifndef OTTLA_BROKER_NET_SEND_TIMES_H
#define OTTLA_BROKER_NET_SEND_TIMES_H

#include "broker/net/connection.h"

/* Starts to time the response that ends the output buffer. The key must be a counted one. */
void send_times_start(struct connection *connection, int16_t api_key);

/* Counts the responses that the socket has taken. At least one must be pending. */
void send_times_count(struct connection *connection);

#endif
