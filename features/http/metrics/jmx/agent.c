/* Stacks rename the jar, so the exporter is recognized by its argument, [HOST:]PORT:FILE. */
#include "features/http/metrics/jmx/agent.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/config.h"
#include "broker/config/endpoint.h"
#include "broker/config/process_settings.h"
#include "features/http/listen.h"
#include "io/config_file.h"
#include "io/java_options.h"

enum { JAR_TAIL_BYTES = 1024 * 1024 };

/* Returns the file, which may be empty; null if the argument has another form. */
static const char *parse_argument(const char *text, struct jmx_agent *agent)
{
    size_t first = *text == '[' ? strcspn(text, "]") : 0;
    first += strcspn(text + first, ":=,/");
    bool has_host = first == 0 || strspn(text, "0123456789") < first;
    if (has_host && (text[first] != ':' || first > JMX_ADDRESS_BYTES - sizeof ":65535")) {
        return NULL;
    }
    const char *digits = has_host ? text + first + 1 : text;
    char *end;
    unsigned long port = strtoul(digits, &end, 10);
    if (!isdigit((uint8_t)*digits) || port > UINT16_MAX || (*end != ':' && *end != 0)) {
        return NULL;
    }
    agent->port = (uint16_t)port;
    snprintf(agent->address, sizeof agent->address, "%.*s:%u", has_host ? (int)first : 0, text,
             agent->port);
    return end + (*end != 0);
}

/* A jar ends with the list of its files. Release 1 has brought this package. */
static bool has_new_library(const char *jar)
{
    static const char package[] = "io/prometheus/metrics/";
    FILE *file = fopen(jar, "re");
    if (file == NULL) {
        return false;
    }
    char *tail = memory_new(JAR_TAIL_BYTES);
    (void)fseek(file, -JAR_TAIL_BYTES, SEEK_END); /* a smaller file is read from its start */
    bool is_found =
        memmem(tail, fread(tail, 1, JAR_TAIL_BYTES, file), package, strlen(package)) != NULL;
    free(tail);
    fclose(file);
    return is_found;
}

static bool is_release_1(const char *jar)
{
    const char *name = strrchr(jar, '/') != NULL ? strrchr(jar, '/') : jar;
    const char *version = name + strcspn(name, "0123456789");
    return *version != 0 && version[1] == '.' && isdigit((uint8_t)version[2])
               ? *version != '0'
               : has_new_library(jar);
}

static void load(struct jmx_agent *agent, const char *path, bool renames)
{
    struct arena arena;
    struct view text = VIEW_EMPTY;
    struct view why = VIEW_NULL;
    enum status status = STATUS_OK;
    arena_init(&arena, SIZE_MAX / 2);
    if (!agent->is_required && config_file_is_absent(path)) {
        log_warn("jmx",
                 "The JMX exporter's file %s is missing, so the metrics get its default names. "
                 "Mount the file there.",
                 path);
    } else if (*path != 0) {
        status = config_file_read(path, &arena, &text, &why);
    }
    struct jmx_rules *rules =
        status == STATUS_OK ? jmx_rules_parse(path, config_file_utf8(text, &arena)) : NULL;
    if (rules != NULL) {
        rules->is_release_1 = renames;
        agent->needs_login = rules->needs_login;
        agent->needs_tls = rules->needs_tls;
        agent->exporter = jmx_exporter_new(rules);
    } else {
        log_warn("jmx", "Not serving the JMX exporter's port %u: %.*s", agent->port,
                 VIEW_PRINT(status != STATUS_OK ? why : VIEW_LITERAL("its file is invalid.")));
    }
    arena_free(&arena);
}

enum status jmx_agent_open(const char *setting, const struct java_property *properties,
                           struct jmx_agent *agent)
{
    *agent = (struct jmx_agent){.is_required = *setting != 0 && strcmp(setting, "none") != 0};
    const char *path = agent->is_required ? parse_argument(setting, agent) : NULL;
    if (path != NULL) {
        load(agent, path, false);
    }
    if (agent->is_required && agent->exporter == NULL) {
        log_error("config",
                  "ottla.jmx.exporter=%s is invalid. Write [HOST:]PORT[:FILE] with a valid rules "
                  "file, or none.",
                  setting);
        return STATUS_INVALID;
    }
    const char *served = "";
    for (const struct java_property *at = properties; at != NULL; at = at->next) {
        if (at->value == NULL || strcmp(at->name, JAVA_AGENT) != 0 ||
            strcmp(at->value, served) == 0) {
            continue;
        }
        char *argument = memory_copy_text(at->value);
        char *jar = strsep(&argument, "=");
        path = *setting == 0 && *served == 0 && argument != NULL ? parse_argument(argument, agent)
                                                                 : NULL;
        if (path != NULL && *path != 0) {
            served = at->value;
            load(agent, path, is_release_1(jar));
        } else {
            log_info("jmx",
                     "The Java agent %s of %s does not run. Collect /metrics instead; see "
                     "docs/reference/monitoring.md#jmx-exporter.",
                     jar, at->variable);
        }
        free(jar);
    }
    return STATUS_OK;
}

bool jmx_agent_takes_default_port(const struct config *config)
{
    struct jmx_agent agent = {0};
    struct view host;
    uint16_t port = 0;
    const char *setting = config_string(config, CONFIG_OTTLA_JMX_EXPORTER);
    bool is_set = setting != NULL && *setting != 0;
    bool is_found = is_set && parse_argument(setting, &agent) != NULL;
    for (const struct java_property *at = config_java_properties(config);
         at != NULL && !is_set && !is_found; at = at->next) {
        const char *argument =
            strcmp(at->name, JAVA_AGENT) == 0 && at->value != NULL ? strchr(at->value, '=') : NULL;
        is_found = argument != NULL && parse_argument(argument + 1, &agent) != NULL;
    }
    return is_found && config_origin(config, CONFIG_OTTLA_HTTP_LISTENER) == CONFIG_ORIGIN_DEFAULT &&
           host_port_parse(config_text(config, CONFIG_OTTLA_HTTP_LISTENER), &host, &port) &&
           port == agent.port;
}

bool jmx_agent_accepts(struct jmx_agent *agent, bool has_login, bool has_tls)
{
    bool is_weaker = (agent->needs_login && !has_login) || (agent->needs_tls && !has_tls);
    if (is_weaker) {
        log_warn("jmx",
                 "Not serving the JMX exporter's port %u: its file asks for a login or TLS in "
                 "httpServer. On a broker, ottla.http.listener.name gives the port those.",
                 agent->port);
        jmx_exporter_free(agent->exporter);
        agent->exporter = NULL;
    }
    return !is_weaker;
}

enum status jmx_agent_listen(const struct jmx_agent *agent, bool has_tls, int *fd)
{
    struct view host;
    uint16_t port;
    *fd = -1;
    if (agent->exporter == NULL) {
        return STATUS_OK;
    }
    int error = host_port_parse(view_text(agent->address), &host, &port) ? http_bind(host, port, fd)
                                                                         : EADDRNOTAVAIL;
    if (error == 0) {
        http_log_address(*fd, has_tls,
                         "the JMX exporter's metrics, whose names may differ "
                         "(docs/reference/monitoring.md#jmx-exporter),");
        return STATUS_OK;
    }
    log_at(agent->is_required ? LOG_ERROR : LOG_WARN, "jmx",
           "Cannot bind the JMX exporter's address %s: %s.", agent->address, strerror(error));
    return agent->is_required ? STATUS_IO : STATUS_OK;
}

bool jmx_is_health_path(const char *path)
{
    return strcmp(path, "/-/healthy") == 0;
}

void jmx_log_remote_port(struct view port, const struct java_property *properties)
{
    port = port.length > 0
               ? port
               : view_text(java_options_value(properties, "com.sun.management.jmxremote.port"));
    if (port.length > 0) {
        log_info("jmx",
                 "Nothing listens on the JMX port %.*s. To replace a JMX exporter's container, "
                 "mount its rules file here, set KAFKA_OTTLA_JMX_EXPORTER=PORT:FILE, and scrape "
                 "that port. Point other JMX clients at /metrics; see "
                 "docs/reference/monitoring.md#jmx-exporter.",
                 VIEW_PRINT(port));
    }
}
