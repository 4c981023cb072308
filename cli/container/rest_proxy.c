/* The proxy stays off if the variables ask for a protection that the broker's would not have. */
#include "cli/container/rest_proxy.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "features/http/response.h"
#include "cli/container/variables.h"
#include "client/config.h"
#include "features/rest_proxy/settings.h"

#define PREFIX "KAFKA_REST_"
#define SCHEME "http://"

/* A broker may share its variables with the container of a proxy, whose name it cannot bind. */
static bool is_own(struct arena *arena, const char *url)
{
    char name[HOST_NAME_MAX + 1] = "";
    struct address address;
    (void)gethostname(name, sizeof name - 1);
    return text_starts_with(url, SCHEME) && client_parse_address(arena, url, &address) &&
           (host_is_wildcard(view_text(address.host)) ||
            host_is_loopback(view_text(address.host)) || strcmp(address.host, name) == 0);
}

static bool is_valid(struct arena *arena, struct strings settings)
{
    struct props props = {0};
    if (settings.count > 0 &&
        !props_parse_list(arena, strings_join(arena, settings, ","), &props)) {
        return false;
    }
    const char *error = rest_settings_read(arena, &props, "", &(struct rest_settings){0});
    if (error != NULL) {
        log_warn(PLAN_LOG, "A " PREFIX " variable is invalid: %s.", error);
    }
    return error == NULL;
}

void rest_proxy_take_variables(struct plan *plan)
{
    struct arena *arena = &plan->arena;
    struct props props = {0};
    struct strings addresses = {0};
    struct strings others = {0};
    props_set_variables(arena, &props, PREFIX);
    const char *urls = props_take(&props, "listeners");
    const char *servers = props_take(&props, "bootstrap.servers");
    const char *host = variable(PREFIX "HOST_NAME");
    bool is_open = true;
    struct strings listeners =
        text_split(arena, urls != NULL && *urls != 0 ? urls : SCHEME ":8082", ',');
    EACH(url, listeners) {
        is_open &= is_own(
            arena, text_format(arena, "%.*s", (int)strlen(*url) - text_ends_with(*url, "/"), *url));
        const char *address = *url + (is_open ? strlen(SCHEME) : 0);
        address += text_starts_with(address, "0.0.0.0:") ? strlen("0.0.0.0") : 0; /* IPv6 too */
        strings_add(arena, &addresses,
                    text_format(arena, "%.*s", (int)strcspn(address, "/"), address));
    }
    EACH(prop, props) {
        if (!prop->is_used && *prop->value != 0) {
            is_open &= !rest_setting_restricts_access(prop);
            strings_add(arena, &others, text_format(arena, "%s=[%s]", prop->key, prop->value));
        }
    }
    if (is_open && urls == NULL && servers == NULL && host == NULL) {
        return; /* Kubernetes sets such variables for a service named kafka-rest */
    }
    is_open = is_open && addresses.count <= HTTP_SERVICE_MAX_LISTENERS && is_valid(arena, others);
    setenv("KAFKA_OTTLA_REST_PROXY_LISTENER", is_open ? strings_join(arena, addresses, ",") : "",
           0);
    if (is_open) {
        variable_fill("KAFKA_OTTLA_REST_PROXY_PROPERTIES", strings_join(arena, others, ","));
        variable_fill("KAFKA_OTTLA_HTTP_ALLOWED_HOSTS", host);
    } else {
        log_warn(PLAN_LOG, "The broker's REST Proxy is off: the " PREFIX
                           " variables are invalid, name another host, or ask for TLS or a login.");
    }
    for (const char **name = variable_names(plan); *name != NULL; name++) {
        if (text_starts_with(*name, PREFIX)) {
            unsetenv(*name);
        }
    }
}
