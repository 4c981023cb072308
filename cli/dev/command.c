/* The supervisor's life: it starts the nodes, announces them, and serves HTTP until a signal comes,
 * its parent ends, or the pipe on its standard input closes. */
#include "cli/dev/command.h"

#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "broker/api/faults/table.h"
#include "broker/config/config.h"
#include "features/http/response.h"
#include "cli/dev/control.h"
#include "cli/dev/directory.h"
#include "cli/dev/nodes.h"
#include "cli/dev/settings.h"
#include "client/provision/manifest_files.h"

enum { START_S = 90, RUNS = -1 /* in place of an exit code */ };

static const struct option_spec options[] = {
    {"brokers", "count", "The number of brokers; the default is 1.", OPTION_INT32},
    {"port", "port,...",
     "The first broker's port, or one for each. The default is 9092, and 0 takes free ones."},
    {"http-port", "port",
     "The port of the console, the API and the registry. The default is 9404, and with --port a "
     "free one.",
     OPTION_INT32},
    {"registry-port", "port",
     "Also serve the Schema Registry at the root of this port, as on 8081.", OPTION_INT32},
    {"rest-port", "port", "Serve the REST Proxy on this port, as on 8082.", OPTION_INT32},
    {"first-id", "id", "The first broker's node id; the default is 1.", OPTION_INT32},
    {"topic", "name[:partitions]", "Create a topic.", OPTION_REPEATS},
    {"init", "path", "Create the topics, users, ACLs, schemas and records of a file.",
     OPTION_REPEATS},
    {"sasl", NULL, "Require a SCRAM login, and enforce ACLs."},
    {"override|o", "key=value", "A broker setting.", OPTION_REPEATS},
    {"data", "directory", "Keep the data there, and sync it, instead of in a temporary directory."},
    {"json", NULL, "Print the addresses as one line of JSON when the cluster is ready."},
    {"keep-running", NULL, "Do not stop when the parent process ends, or a pipe on stdin closes."},
    {0},
};

struct supervisor {
    struct dev_cluster cluster;
    const struct options *options;
    struct event_base *base;
    struct dev_control *control;
    pid_t parent; /* 0: it is not watched */
    int signal_fd;
    int events_fd; /* an epoll set, since libevent cannot watch for a hang-up alone */
    int code;
};

/* Null if it has no port of its own. */
static const char *service_url(const struct dev_cluster *cluster, enum dev_service_kind kind)
{
    const struct dev_service *service = &cluster->services[kind];
    return service->is_on ? text_format(cluster->arena, "http://" DEV_HOST ":%d", service->port)
                          : NULL;
}

static bool announce(const struct supervisor *self)
{
    const struct dev_cluster *cluster = &self->cluster;
    struct arena *arena = cluster->arena;
    struct strings addresses = {0};
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        strings_add(arena, &addresses, text_format(arena, DEV_HOST ":%d", node->port));
    }
    const char *servers = strings_join(arena, addresses, ",");
    const char *url = text_format(arena, "http://" DEV_HOST ":%d", cluster->http_port);
    const char *registry = service_url(cluster, DEV_REGISTRY);
    const char *rest = service_url(cluster, DEV_REST_PROXY);
    registry = registry != NULL ? registry : text_format(arena, "%s" HTTP_REGISTRY_PREFIX, url);
    if (options_has(self->options, "json")) {
        json_print_and_free(
            json_pack("{ss ss ss ss* so so so}", "bootstrap_servers", servers, "http_url", url,
                      "schema_registry_url", registry, "rest_proxy_url", rest, "cluster_id",
                      json_of_string(cluster->id), "directory", json_of_string(cluster->directory),
                      "nodes", dev_nodes_json(cluster)),
            JSON_COMPACT);
        putchar('\n');
    } else {
        printf("Bootstrap servers  %s\nConsole and API    %s\nSchema Registry    %s\n%s"
               "Data and logs      %s\nReady. Ctrl-C stops it%s.\n",
               servers, url, registry,
               rest != NULL ? text_format(arena, "REST Proxy         %s\n", rest) : "",
               cluster->directory, cluster->is_temporary ? " and deletes the data" : "");
    }
    return fflush(stdout) == 0;
}

static bool is_abandoned(const struct supervisor *self)
{
    struct epoll_event events[3];
    int count = epoll_wait(self->events_fd, events, 3, 0);
    const char *reason =
        self->parent != 0 && getppid() != self->parent ? "its parent has ended" : NULL;
    EACH_OF(event, events, count) {
        reason = event->data.fd == STDIN_FILENO ? "its stdin is closed" : reason;
    }
    if (reason != NULL && !(self->cluster.is_ready && options_has(self->options, "json"))) {
        command_error("ottla dev stops, because %s. See --keep-running.", reason);
    }
    return reason != NULL;
}

static void on_event(evutil_socket_t fd, short what, void *context)
{
    struct supervisor *self = context;
    struct dev_cluster *cluster = &self->cluster;
    struct signalfd_siginfo got;
    bool stops = false;
    (void)fd, (void)what;
    while (read(self->signal_fd, &got, sizeof got) == sizeof got) {
        stops |= got.ssi_signo != SIGCHLD;
    }
    dev_nodes_update(cluster);
    if (stops || is_abandoned(self)) {
        self->code = cluster->is_ready ? 0 : 1;
    } else if (cluster->is_ready) {
        dev_control_update(self->control);
    } else if (dev_nodes_count(cluster, NODE_STOPPED) > 0) {
        self->code = 1;
    } else if (dev_nodes_count(cluster, NODE_RUNNING) == cluster->node_count) {
        cluster->is_ready = true;
        self->code = announce(self) ? RUNS : 1;
    }
}

static void on_deadline(evutil_socket_t fd, short what, void *context)
{
    struct supervisor *self = context;
    (void)fd, (void)what;
    if (!self->cluster.is_ready) {
        self->code = command_error("The cluster is not ready after %d s.", START_S);
        EACH_OF(node, self->cluster.nodes, self->cluster.node_count) {
            dev_node_print_log(node);
        }
    }
}

static bool watch(const struct supervisor *self, int fd, uint32_t events)
{
    return epoll_ctl(self->events_fd, EPOLL_CTL_ADD, fd,
                     &(struct epoll_event){events, {.fd = fd}}) == 0;
}

static bool open_events(struct supervisor *self)
{
    sigset_t signals;
    int fd;
    do { /* the parent may have closed a standard descriptor */
        fd = open("/dev/null", O_RDWR);
    } while (fd >= 0 && fd <= STDERR_FILENO);
    close(fd);
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    signal(SIGCHLD, SIG_DFL);
    signal(SIGPIPE, SIG_IGN);
    self->signal_fd = signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
    self->events_fd = epoll_create1(EPOLL_CLOEXEC);
    self->base = event_base_new();
    self->cluster.faults = mmap(NULL, sizeof(struct fault_table), PROT_READ | PROT_WRITE,
                                MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (!options_has(self->options, "keep-running")) {
        /* This signal also comes when only the parent's thread ends, so it just wakes the loop. */
        self->parent = getppid();
        prctl(PR_SET_PDEATHSIG, SIGCHLD);
        watch(self, STDIN_FILENO, EPOLLRDHUP); /* fails for a file and for /dev/null */
    }
    return (self->base != NULL && self->cluster.faults != MAP_FAILED &&
            pipe2(self->cluster.ready_pipe, O_NONBLOCK | O_CLOEXEC) == 0 &&
            watch(self, self->signal_fd, EPOLLIN) &&
            watch(self, self->cluster.ready_pipe[0], EPOLLIN)) ||
           command_error("Cannot start: %s.", strerror(errno)) == 0;
}

static void supervise(struct supervisor *self)
{
    struct event *events =
        event_new(self->base, self->events_fd, EV_READ | EV_PERSIST, on_event, self);
    struct event *deadline = evtimer_new(self->base, on_deadline, self);
    EACH_OF(node, self->cluster.nodes, self->cluster.node_count) {
        dev_node_start(&self->cluster, node);
    }
    self->control = dev_control_new(&self->cluster, self->base);
    self->code = RUNS;
    event_add(events, NULL);
    evtimer_add(deadline, &(struct timeval){START_S});
    on_event(-1, 0, self);
    while (self->code == RUNS && event_base_loop(self->base, EVLOOP_ONCE) == 0) {
    }
    dev_control_free(self->control);
    dev_nodes_end(&self->cluster);
    event_free(deadline);
    event_free(events);
}

static int run(struct command *command)
{
    struct supervisor self = {
        {command->arena, .manifest = manifest_new(command->arena)}, command->options, .code = 1};
    struct dev_cluster *cluster = &self.cluster;
    if (!dev_settings_read(cluster, command)) {
        return 2;
    }
    if (open_events(&self) && dev_settings_reserve_ports(cluster) &&
        dev_directory_open(cluster, options_value(self.options, "data")) &&
        dev_settings_load(cluster, self.options)) {
        supervise(&self);
    }
    dev_directory_close(cluster);
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        config_free(node->config);
    }
    if (self.base != NULL) {
        event_base_free(self.base);
    }
    return self.code;
}

int dev_command_main(int count, char **words)
{
    static const struct command_spec spec = {
        "ottla dev",
        "Runs a broker or a cluster for tests, on loopback and in a temporary directory. Its HTTP\n"
        "port also stops nodes and injects faults. See docs/guide/test-an-application.md.",
        options,
        run,
        NULL,
        "",
        true,
        2};
    return command_main(&spec, count, words);
}
