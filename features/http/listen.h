/* The listening sockets of ottla.http.listener and of the services with ports of their own. */
#ifndef OTTLA_FEATURES_HTTP_LISTEN_H
#define OTTLA_FEATURES_HTTP_LISTEN_H

#include <stdbool.h>

#include "base/status.h"
#include "base/view.h"
#include "features/http/response.h"

struct config;

/* Sets *fd to a non-blocking listening socket, or to -1, and logs the outcome. It is no error if
 * the key is empty, or if it names port 9404, on any host, and that is taken. A null `fd` only
 * checks the syntax. */
MUST_USE enum status http_listen(const struct config *config, bool has_tls, int *fd);

/* The same for a HOST:PORT that the setting `key` gives a service. Any failure is an error, except
 * that port 8082 is taken for a broker's REST Proxy, which the image opens unasked. */
MUST_USE enum status http_listen_for(enum http_service service, const char *key,
                                     struct view address, bool has_tls, int *fd);

/* Sets *fd, which must be -1, and logs nothing. Returns an errno value. */
MUST_USE int http_bind(struct view host, uint16_t port, int *fd);

/* Logs the URL of a listening socket, and what is served there. */
void http_log_address(int fd, bool has_tls, const char *served);

#endif
