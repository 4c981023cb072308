/* Passes HTTP requests to a node. So the console, the API and the registry keep one address while
 * a test kills nodes. */
#ifndef OTTLA_CLI_DEV_PROXY_H
#define OTTLA_CLI_DEV_PROXY_H

#include "base/list.h"
#include "features/http/connections.h"

struct dev_proxy {
    struct event_base *base;
    struct http_connections *connections;
    struct list relays; /* initialised by the owner */
};

/* Responds to the request with what the node on that port of the loopback address responds. */
void dev_proxy_forward(struct dev_proxy *proxy, struct evhttp_request *request, int port);

/* Drops the requests in flight. */
void dev_proxy_close(struct dev_proxy *proxy);

#endif
