/* The services that a broker's HTTP listener offers. */
#ifndef OTTLA_CLI_SERVICES_H
#define OTTLA_CLI_SERVICES_H

#include "features/http_api/api.h"
#include "features/rest_proxy/proxy.h"
#include "features/registry/registry.h"

static const struct http_services node_services = {{&json_api, &registry_api, &rest_proxy_api}};

#endif
