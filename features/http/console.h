/* Serves the web console's files. They hold no data of the cluster, and need no login. */
#ifndef OTTLA_FEATURES_HTTP_CONSOLE_H
#define OTTLA_FEATURES_HTTP_CONSOLE_H

#include <stdbool.h>

struct evhttp_request;

/* Responds to GET or HEAD of `/` (if the request accepts text/html) or `/console/NAME`. False, with
 * no response, for any other request or in a build without the console. */
bool http_console_serve(struct evhttp_request *request);

#endif
