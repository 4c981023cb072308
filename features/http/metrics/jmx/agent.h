/* Finds the JMX exporter that a process's Java options, or ottla.jmx.exporter, ask for. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_JMX_AGENT_H
#define OTTLA_FEATURES_HTTP_METRICS_JMX_AGENT_H

#include "base/status.h"
#include "features/http/metrics/jmx/exporter.h"

struct config;
struct java_property;

enum { JMX_ADDRESS_BYTES = 300 };

struct jmx_agent {
    char address[JMX_ADDRESS_BYTES]; /* HOST:PORT */
    uint16_t port;
    bool is_required; /* by the setting, so a port that cannot be served fails the start */
    struct jmx_exporter *exporter; /* the caller's; null: there is none to serve */
    bool needs_login;              /* by its file */
    bool needs_tls;
};

/* `setting` is the value of ottla.jmx.exporter. Only a fault of that is an error: a faulty Java
 * option gets a warning. Logs the agents that it does not stand in for. */
MUST_USE enum status jmx_agent_open(const char *setting, const struct java_property *properties,
                                    struct jmx_agent *agent);

/* Whether the exporter has the port of an ottla.http.listener that is not set. The monitoring
 * network can reach that port, so the node then has no HTTP listener. */
bool jmx_agent_takes_default_port(const struct config *config);

/* Whether a port with this security may serve it. If not, it logs why and frees the exporter. */
bool jmx_agent_accepts(struct jmx_agent *agent, bool has_login, bool has_tls);

/* Sets *fd to a listening socket, or to -1 if there is no exporter or no port. Logs the outcome. */
MUST_USE enum status jmx_agent_listen(const struct jmx_agent *agent, bool has_tls, int *fd);

/* Every other path of the port gets the metrics. */
bool jmx_is_health_path(const char *path);

/* Logs the remedy for the programs that would connect to a JMX port. `port` may be empty. */
void jmx_log_remote_port(struct view port, const struct java_property *properties);

#endif
