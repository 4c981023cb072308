/* A node has its own session, so a terminal's signals reach only the supervisor, and the kernel
 * kills it when the supervisor dies. */
#include "cli/dev/nodes.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/command/command.h"
#include "cli/dev/directory.h"
#include "cli/init/provisioner.h"
#include "cli/node_command.h"

enum { READY_FD = 3, JANITOR_FD, KEPT_FDS, LOG_TAIL_BYTES = 4096 };

static void on_created(void *faults, struct broker *broker)
{
    broker->faults = faults;
}

static void on_ready(void *context, const struct broker *broker)
{
    pid_t pid = getpid();
    (void)context, (void)broker;
    if (write(READY_FD, &pid, sizeof pid) != sizeof pid) {
        _exit(1); /* the supervisor is gone */
    }
}

static void on_stopped(void *context)
{
    (void)context;
}

static int run_node(const struct dev_cluster *cluster, const struct dev_node *node, int log_fd,
                    pid_t supervisor)
{
    int kept[KEPT_FDS] = {open("/dev/null", O_RDONLY), log_fd, log_fd, cluster->ready_pipe[1],
                          cluster->janitor_fd};
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != supervisor) {
        return 1;
    }
    setsid();
    dev_keep_descriptors(kept, KEPT_FDS);
    node_command_configure_log(node->config);
    /* A restart must not bring back what a test has deleted. */
    const struct provisioning provisioning = {
        &cluster->manifest, cluster->is_ready ? 0 : cluster->node_count, cluster->is_ready};
    const struct ready_listener listener = {on_ready, on_stopped, cluster->faults,
                                            .created = on_created};
    return provisioner_run_broker(node->config, &provisioning, &listener);
}

void dev_node_start(struct dev_cluster *cluster, struct dev_node *node)
{
    assert(node->state == NODE_STOPPED && node->pid == 0);
    pid_t supervisor = getpid();
    int log_fd = open(node->log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    pid_t pid = log_fd >= 0 ? fork() : -1;
    if (pid == 0) {
        _exit(run_node(cluster, node, log_fd, supervisor));
    }
    if (pid < 0) {
        command_error("Cannot start node %d with the log %s: %s.", node->id, node->log_path,
                      strerror(errno));
    } else {
        node->pid = pid;
        node->state = NODE_STARTING;
        node->is_ready = false;
    }
    close(log_fd);
}

void dev_node_signal(struct dev_node *node, int signal_number)
{
    assert(node->pid > 0);
    kill(node->pid, signal_number);
    if (signal_number == SIGTERM || signal_number == SIGKILL) {
        kill(node->pid, SIGCONT);
        node->state = NODE_STOPPING;
    }
}

void dev_node_print_log(const struct dev_node *node)
{
    char tail[LOG_TAIL_BYTES + 1] = "";
    int fd = open(node->log_path, O_RDONLY | O_CLOEXEC);
    bool is_cut = lseek(fd, -LOG_TAIL_BYTES, SEEK_END) > 0;
    if (read(fd, tail, LOG_TAIL_BYTES) > 0) {
        const char *first_end = strchr(tail, '\n');
        fprintf(stderr, "The end of the log of node %d:\n%s", node->id,
                is_cut && first_end != NULL ? first_end + 1 : tail);
    }
    close(fd);
}

static void take_status(struct dev_node *node, int status)
{
    if (WIFSTOPPED(status) || WIFCONTINUED(status)) {
        if (node->state != NODE_STOPPING) {
            node->state = WIFSTOPPED(status) ? NODE_FROZEN : NODE_STARTING;
        }
        return;
    }
    bool is_expected = node->state == NODE_STOPPING &&
                       (WIFEXITED(status) ? WEXITSTATUS(status) == 0 : WTERMSIG(status) == SIGKILL);
    if (!is_expected) {
        command_error("Node %d has ended with %s %d.", node->id,
                      WIFEXITED(status) ? "exit code" : "signal",
                      WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
        dev_node_print_log(node);
    }
    node->state = NODE_STOPPED;
    node->pid = 0;
}

void dev_nodes_update(struct dev_cluster *cluster)
{
    pid_t pid;
    int status;
    while (read(cluster->ready_pipe[0], &pid, sizeof pid) == sizeof pid) {
        EACH_OF(node, cluster->nodes, cluster->node_count) {
            node->is_ready |= node->pid == pid;
        }
    }
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        while (node->pid > 0 && waitpid(node->pid, &status, WNOHANG | WUNTRACED | WCONTINUED) > 0) {
            take_status(node, status);
        }
        if (node->state == NODE_STARTING && node->is_ready) {
            node->state = NODE_RUNNING;
        }
    }
}

int dev_nodes_count(const struct dev_cluster *cluster, enum node_state state)
{
    int count = 0;
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        count += node->state == state;
    }
    return count;
}

void dev_nodes_end(struct dev_cluster *cluster)
{
    int status;
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        if (node->pid > 0) {
            dev_node_signal(node, cluster->is_temporary || !cluster->is_ready ? SIGKILL : SIGTERM);
        }
    }
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        if (node->pid > 0 && waitpid(node->pid, &status, 0) > 0 && cluster->is_ready) {
            take_status(node, status);
        }
    }
}

json_t *dev_node_json(const struct dev_node *node)
{
    static const char *const states[] = {"stopped", "starting", "running", "frozen", "stopping"};
    return json_pack("{sisssosososo}", "id", node->id, "state", states[node->state], "address",
                     json_sprintf(DEV_HOST ":%d", node->port), "http_url",
                     json_sprintf("http://" DEV_HOST ":%d", node->http_port), "pid",
                     json_of_number(node->pid > 0 ? node->pid : -1), "log",
                     json_of_string(node->log_path));
}

json_t *dev_nodes_json(const struct dev_cluster *cluster)
{
    json_t *nodes = json_array();
    EACH_OF(node, cluster->nodes, cluster->node_count) {
        json_array_append_new(nodes, dev_node_json(node));
    }
    return nodes;
}
