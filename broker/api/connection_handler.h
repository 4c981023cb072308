/* The broker's handler for connection events: the one user of net/connection.h. */
#ifndef OTTLA_BROKER_API_CONNECTION_HANDLER_H
#define OTTLA_BROKER_API_CONNECTION_HANDLER_H

#include "broker/net/connection.h"

extern const struct connection_handler kafka_connection_handler;

#endif
