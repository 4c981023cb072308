/* The listening socket of ottla.http.listener. */
#ifndef OTTLA_BROKER_HTTP_LISTEN_H
#define OTTLA_BROKER_HTTP_LISTEN_H

#include <stdbool.h>

#include "base/status.h"

struct config;

/* Sets *fd to a non-blocking listening socket, or to -1, and logs the outcome. It is no error if
 * the key is empty, or if it names port 9404, on any host, and that is taken. */
MUST_USE enum status http_listen(const struct config *config, bool has_tls, int *fd);

#endif
