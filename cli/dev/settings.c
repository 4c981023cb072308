/* The environment is not read, because its KAFKA_* variables belong to the application. */
#include "cli/dev/settings.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>

#include "broker/config/key_status.h"
#include "cli/init/declarations.h"
#include "client/provision/manifest_files.h"

enum { DEFAULT_PORT = 9092, DEFAULT_HTTP_PORT = 9404, BACKLOG = 1024 };
enum { MAX_FIRST_ID = 1000000000 };

#define PORT_RULE "The ports must differ, and be from 0 to 65535."

/* They make a node small and its groups quick. */
static const char *const test_settings[] = {
    "ottla.shards=1",
    "ottla.disk.reserve.bytes=0",
    "journal.file.bytes=1048576",
    "offsets.topic.num.partitions=3",
    "transaction.state.log.num.partitions=3",
    "share.coordinator.state.topic.num.partitions=3",
    "group.initial.rebalance.delay.ms=0",
    "group.streams.initial.rebalance.delay.ms=0",
    "group.share.min.record.lock.duration.ms=1000",
    NULL,
};

static const char *const own_keys[] = {"node.id",
                                       "broker.id",
                                       "cluster.id",
                                       "process.roles",
                                       "listeners",
                                       "advertised.listeners",
                                       "listener.security.protocol.map",
                                       "inter.broker.listener.name",
                                       "controller.listener.names",
                                       "controller.quorum.voters",
                                       "controller.quorum.bootstrap.servers",
                                       "log.dir",
                                       "log.dirs",
                                       "metadata.log.dir",
                                       "ottla.http.listener",
                                       "ottla.http.listener.name",
                                       "ottla.init.file",
                                       NULL};

static const struct {
    const char *option;
    const char *key;
} service_names[DEV_SERVICES] = {
    [DEV_REGISTRY] = {"--registry-port", "ottla.schema.registry.listener"},
    [DEV_REST_PROXY] = {"--rest-port", "ottla.rest.proxy.listener"}};

/* The service whose listener this override sets, or DEV_SERVICES. One node takes it as it is. */
static int service_of_override(const struct dev_cluster *cluster, const char *pair)
{
    for (int i = 0; i < DEV_SERVICES && cluster->node_count > 1; i++) {
        const char *key = text_format(cluster->arena, "%s=", service_names[i].key);
        if (text_starts_with(pair, key) && strchr(pair, ':') != NULL) {
            return i;
        }
    }
    return DEV_SERVICES;
}

static const char *read_service_port(struct dev_cluster *cluster, const struct options *options,
                                     int kind, struct ints *taken)
{
    struct dev_service *service = &cluster->services[kind];
    struct strings overrides = options_values(options, "override");
    const char *text = options_value(options, service_names[kind].option + strlen("--"));
    int64_t port;
    EACH(pair, overrides) {
        text = service_of_override(cluster, *pair) == kind ? strrchr(*pair, ':') + 1 : text;
    }
    *service = (struct dev_service){.is_on = text != NULL, .fd = -1};
    if (text == NULL) {
        return NULL;
    }
    if (!text_to_int64(text, 0, UINT16_MAX, &port) ||
        (port != 0 && ints_contain(*taken, (int32_t)port))) {
        return PORT_RULE;
    }
    service->port = (int)port;
    ints_add(cluster->arena, taken, service->port);
    return NULL;
}

static const char *read_ports(struct dev_cluster *cluster, const struct options *options)
{
    const char *text = options_value(options, "port");
    struct ints ports = {0};
    if (!text_to_ints(cluster->arena,
                      text != NULL ? text : text_number(cluster->arena, DEFAULT_PORT), ',',
                      &ports) ||
        (ports.count != 1 && ports.count != cluster->node_count)) {
        return "--port takes one port, or one for each broker.";
    }
    struct ints taken = {0};
    for (int i = 0; i <= cluster->node_count; i++) {
        int64_t port =
            i == cluster->node_count
                ? options_number(options, "http-port", text != NULL ? 0 : DEFAULT_HTTP_PORT)
            : ports.count > 1 ? ports.items[i]
                              : (int64_t)ports.items[0] + (ports.items[0] != 0 ? i : 0);
        if (port < 0 || port > UINT16_MAX || (port != 0 && ints_contain(taken, (int32_t)port))) {
            return PORT_RULE;
        }
        ints_add(cluster->arena, &taken, (int32_t)port);
        *(i < cluster->node_count ? &cluster->nodes[i].port : &cluster->http_port) = (int)port;
    }
    const char *error = read_service_port(cluster, options, DEV_REGISTRY, &taken);
    return error != NULL ? error : read_service_port(cluster, options, DEV_REST_PROXY, &taken);
}

static const char *read_topic(struct dev_cluster *cluster, const char *text)
{
    struct strings fields = text_split(cluster->arena, text, ':');
    int64_t partitions = -1;
    if (fields.count < 1 || fields.count > 2 ||
        (fields.count == 2 && !text_to_int64(fields.items[1], 1, INT32_MAX, &partitions))) {
        return text_format(cluster->arena, "--topic takes NAME or NAME:PARTITIONS, not '%s'.",
                           text);
    }
    *ARRAY_PUSH(cluster->arena, cluster->manifest.topics) =
        (struct manifest_topic){fields.items[0], "--topic", (int32_t)partitions, -1};
    return NULL;
}

static const char *check_override(struct arena *arena, const char *pair)
{
    const char *key;
    const char *value;
    if (!text_cut(arena, pair, '=', &key, &value)) {
        return text_format(arena, "--override takes key=value, not '%s'.", pair);
    }
    return word_index(own_keys, text_trim(arena, key)) < 0
               ? NULL
               : text_format(arena, "ottla dev sets %s itself. Use its options, or ottla server.",
                             key);
}

bool dev_settings_read(struct dev_cluster *cluster, const struct command *command)
{
    const struct options *options = command->options;
    int64_t count = options_number(options, "brokers", 1);
    if (count < 1 || count > DEV_MAX_NODES) {
        return command_usage_error(command, "--brokers is from 1 to %d.", DEV_MAX_NODES) == 0;
    }
    if (options->words.count > 0) {
        return command_usage_error(command, "Unexpected argument: %s", options->words.items[0]) ==
               0;
    }
    int64_t first_id = options_number(options, "first-id", 1);
    if (first_id < 0 || first_id > MAX_FIRST_ID) {
        return command_usage_error(command, "--first-id is from 0 to %d.", MAX_FIRST_ID) == 0;
    }
    cluster->first_id = (int)first_id;
    cluster->node_count = (int)count;
    cluster->has_sasl = options_has(options, "sasl");
    const char *error = read_ports(cluster, options);
    EACH(given, options->given) {
        if (error == NULL && options_is(given, "topic")) {
            error = read_topic(cluster, given->value);
        } else if (error == NULL && options_is(given, "override")) {
            error = check_override(cluster->arena, given->value);
        } else if (options_is(given, "init") &&
                   (given->value[0] == '\0' || same_text(given->value, "-"))) {
            error = "--init takes the path of a file or a directory.";
        }
    }
    return error == NULL || command_usage_error(command, "%s", error) == 0;
}

/* Ports --------------------------------------------------------------------------------------- */

/* The kernel gives a bound port to no other process. While this socket does not listen,
 * SO_REUSEADDR lets the node bind it too. Returns the socket, or -1. */
static int reserve(int *port, const char *option)
{
    struct sockaddr_in address = {AF_INET, htons((uint16_t)*port), {htonl(INADDR_LOOPBACK)}};
    socklen_t length = sizeof address;
    int on = 1;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        bind(fd, (struct sockaddr *)&address, length) != 0 ||
        getsockname(fd, (struct sockaddr *)&address, &length) != 0) {
        command_error("Cannot use port %d: %s. Choose another with %s; 0 takes a free one.", *port,
                      strerror(errno), option);
        return -1;
    }
    *port = ntohs(address.sin_port);
    return fd;
}

/* Likewise, for a port that the supervisor serves. */
static int listen_on(int *port, const char *option)
{
    int fd = reserve(port, option);
    if (fd >= 0 && listen(fd, BACKLOG) != 0) {
        command_error("Cannot use port %d: %s.", *port, strerror(errno));
        return -1;
    }
    return fd;
}

static bool reserve_service(struct dev_cluster *cluster, int kind)
{
    struct dev_service *service = &cluster->services[kind];
    const char *option = service_names[kind].option;
    if (!service->is_on) {
        return true;
    }
    if (cluster->node_count == 1) {
        bool is_reserved = reserve(&service->port, option) >= 0;
        cluster->nodes[0].service_ports[kind] = service->port;
        return is_reserved;
    }
    service->fd = listen_on(&service->port, option);
    bool is_done = service->fd >= 0;
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        is_done = is_done && reserve(&node->service_ports[kind], option) >= 0;
    }
    return is_done;
}

bool dev_settings_reserve_ports(struct dev_cluster *cluster)
{
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        node->id = (int)(node - cluster->nodes) + cluster->first_id;
        if (reserve(&node->port, "--port") < 0) {
            return false;
        }
        node->internal_port = cluster->has_sasl ? 0 : node->port;
    }
    cluster->http_fd = listen_on(&cluster->http_port, "--http-port");
    bool is_done = cluster->http_fd >= 0 && reserve_service(cluster, DEV_REGISTRY) &&
                   reserve_service(cluster, DEV_REST_PROXY);
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        is_done = is_done && reserve(&node->http_port, "--port") >= 0 &&
                  (cluster->node_count == 1 || reserve(&node->controller_port, "--port") >= 0) &&
                  (!cluster->has_sasl || reserve(&node->internal_port, "--port") >= 0);
    }
    return is_done;
}

/* Configuration ------------------------------------------------------------------------------- */

#define ADD(...) strings_add(cluster->arena, settings, text_format(cluster->arena, __VA_ARGS__))

static void add_listeners(const struct dev_cluster *cluster, const struct dev_node *own,
                          struct strings *settings)
{
    struct arena *arena = cluster->arena;
    struct strings voters = {0};
    const char *listeners = text_format(arena, "PLAINTEXT://" DEV_HOST ":%d", own->internal_port);
    if (cluster->has_sasl) {
        listeners = text_format(arena, "%s,SASL_PLAINTEXT://" DEV_HOST ":%d", listeners, own->port);
        ADD("sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512");
        ADD("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        ADD("super.users=User:ANONYMOUS;User:admin");
    }
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        strings_add(arena, &voters,
                    text_format(arena, "%d@" DEV_HOST ":%d", node->id, node->controller_port));
    }
    if (cluster->node_count > 1) {
        listeners =
            text_format(arena, "%s,CONTROLLER://" DEV_HOST ":%d", listeners, own->controller_port);
        ADD("controller.quorum.voters=%s", strings_join(arena, voters, ","));
        ADD("listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,"
            "SASL_PLAINTEXT:SASL_PLAINTEXT");
    }
    ADD("listeners=%s", listeners);
    ADD("ottla.http.listener=" DEV_HOST ":%d", own->http_port);
    for (int i = 0; i < DEV_SERVICES; i++) {
        if (cluster->services[i].is_on) {
            ADD("%s=" DEV_HOST ":%d", service_names[i].key, own->service_ports[i]);
        }
    }
}

static void add_settings(const struct dev_cluster *cluster, const struct dev_node *node,
                         struct strings *settings)
{
    static const char *const group_types[] = {"consumer", "share", "streams"};
    for (const char *const *setting = test_settings; *setting != NULL; setting++) {
        ADD("%s", *setting);
    }
    EACH_OF(type, group_types, 3) {
        ADD("group.%s.assignment.interval.ms=0", *type);
        ADD("group.%s.min.heartbeat.interval.ms=100", *type);
        ADD("group.%s.heartbeat.interval.ms=200", *type);
    }
    ADD("node.id=%d", node->id);
    ADD("cluster.id=%s", cluster->id);
    ADD("log.dirs=%s/node-%d", cluster->directory, node->id);
    add_listeners(cluster, node, settings);
}

/* A file for production works on a smaller cluster without security. */
static void adapt_manifest(struct dev_cluster *cluster)
{
    struct manifest *manifest = &cluster->manifest;
    int count = cluster->node_count;
    EACH(topic, manifest->topics) {
        const char *text = props_take(&topic->config, "min.insync.replicas");
        int32_t min_isr;
        if (topic->replication_factor > count) {
            topic->replication_factor = (int16_t)count;
        }
        if (text != NULL && text_to_int32(text, &min_isr) && min_isr > count) {
            props_set(cluster->arena, &topic->config, "min.insync.replicas",
                      text_number(cluster->arena, count));
        }
    }
    if (manifest->acls.count > 0 &&
        config_text(cluster->nodes[0].config, CONFIG_AUTHORIZER_CLASS_NAME).length == 0) {
        command_error("WARN The ACLs of the init file are left out; --sasl enforces them.");
        manifest->acls.count = 0;
    }
}

bool dev_settings_load(struct dev_cluster *cluster, const struct options *options)
{
    struct strings overrides = options_values(options, "override");
    struct strings files = options_values(options, "init");
    char why[CONFIG_WHY_BYTES];
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        struct strings settings = {0};
        add_settings(cluster, node, &settings);
        EACH(pair, overrides) {
            if (service_of_override(cluster, *pair) == DEV_SERVICES) {
                strings_add(cluster->arena, &settings, *pair);
            }
        }
        node->log_path =
            text_format(cluster->arena, "%s/node-%d.log", cluster->directory, node->id);
        const struct config_sources sources = {NULL, NULL, settings.items, settings.count};
        if (config_load(&sources, &node->config, why) != STATUS_OK) {
            return command_error("%s", why) == 0;
        }
    }
    EACH(file, files) {
        manifest_load(&cluster->manifest, *file);
    }
    config_log_notes(cluster->nodes[0].config);
    if (!declarations_load(&cluster->manifest, cluster->nodes[0].config)) {
        return false;
    }
    adapt_manifest(cluster);
    return true;
}
