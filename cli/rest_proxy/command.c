/* One Kafka login serves all of the proxy's producers and consumers. */
#include "cli/rest_proxy/command.h"

#include <sys/resource.h>

#include "cli/service/process.h"
#include "features/rest_proxy/proxy.h"

static const char usage[] =
    "usage: ottla rest-proxy [kafka-rest.properties]\n"
    "Runs only the REST Proxy, against Ottla or Kafka. The variable KAFKA_REST_X_Y sets the key\n"
    "x.y. bootstrap.servers is required; listeners defaults to http://0.0.0.0:8082.\n"
    "See docs/reference/http.md#rest-proxy.\n";

/* The number of consumer instances depends on it. */
static void raise_file_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
}

static const char *open_proxy(struct service_process *process)
{
    static const char *const prefixes[] = {"", "client.", NULL};
    const char *error =
        service_read_client(process, prefixes, "zookeeper.connect", "ottla-rest-proxy");
    if (error != NULL || process->client.bootstrap.count == 0) {
        return error;
    }
    raise_file_limit();
    process->lends_client = true;
    process->http.service = rest_proxy_new(&process->props, &process->client, process->http.memory);
    return process->http.service == NULL ? "The REST Proxy has not started" : NULL;
}

int rest_proxy_command_main(int count, char **words)
{
    static const struct service_kind kind = {.service = HTTP_SERVICE_PROXY,
                                             .api = &rest_proxy_api,
                                             .log = "rest",
                                             .usage = usage,
                                             .variable_prefix = "KAFKA_REST_",
                                             .options_variable = "KAFKAREST_OPTS",
                                             .default_port = "8082",
                                             .open_risk = "use the proxy's Kafka login",
                                             .open = open_proxy};
    return service_main(&kind, count, words);
}
