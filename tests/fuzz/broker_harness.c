/* The broker is the program's own `server` command. Only the log's thread and the crash report are
 * replaced, because they exist once in a process, and libFuzzer reports crashes itself. */
#include "tests/fuzz/broker_harness.h"

#include <assert.h>
#include <errno.h>
#include <net/if.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/log.h"
#include "base/memory.h"
#include "cli/help.h"
#include "cli/node_command.h"
#include "io/file_whole.h"

#ifndef WORLD_SCRIPT /* the build has its whole path */
#define WORLD_SCRIPT "tests/fuzz/world.py"
#endif
#define FIRST_PORT_TEXT "9000"

enum { FIRST_PORT = 9000, MAX_PORTS = 8, SKIP_STATUS = 77, FILE_BYTES = 1 << 16 };
enum { READY_MS = 120000, GREETING_MS = 50 };

static char folder[] = "/tmp/ottla-fuzz-XXXXXX";
static struct buffer ids;
static struct {
    struct buffer bytes; /* may be empty */
    int fd;              /* 0: closed */
} greetings[MAX_PORTS];  /* each opens a connection that stays, as a node's links do */
static pthread_t broker_thread;
static atomic_bool is_ready;
static atomic_bool is_stopping;
static atomic_bool has_named_cause; /* of a stop that a peer may ask for */
static bool is_running;
static unsigned input_count; /* since the reset */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-*) */
int LLVMFuzzerInitialize(int *count, char ***words);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
void __wrap_log_output_start(void);
void __wrap_log_output_finish(void);
void __wrap_crash_report_install(const char *version);

void __wrap_log_output_start(void)
{
}

void __wrap_log_output_finish(void)
{
}

void __wrap_crash_report_install(const char *version)
{
    (void)version;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-*) */

/* After the time. The rest of a line may have an input's text. */
static bool begins_with(const char *line, size_t length, const char *text)
{
    size_t at = strlen("2000-01-01T00:00:00.000Z ");
    return length >= at + strlen(text) && memcmp(line + at, text, strlen(text)) == 0;
}

static void read_log_line(const char *line, size_t length)
{
    bool is_finding = begins_with(line, length, "ERROR api: Cannot encode the response");
    if (is_finding || getenv("OTTLA_FUZZ_LOG") != NULL) {
        (void)fwrite(line, 1, length, stderr);
    }
    assert(!is_finding);
    if (begins_with(line, length, "INFO server: ready after")) {
        atomic_store(&is_ready, true);
    }
    if (fuzzed_world.is_trusting && begins_with(line, length, "ERROR cluster: Stopping")) {
        atomic_store(&has_named_cause, true);
    }
}

static void *serve(void *unused)
{
    char properties[FILE_PATH_MAX];
    char program[] = "ottla";
    char command[] = "server";
    file_path_join(properties, folder, "server.properties");
    int status = node_command_main(3, (char *[]){program, command, properties, NULL}, help_print);
    assert(atomic_load(&has_named_cause) || (atomic_load(&is_stopping) && status == 0));
    return unused;
}

static void close_greetings(void)
{
    for (size_t i = 0; i < fuzzed_world.port_count; i++) {
        if (greetings[i].fd > 0) {
            close(greetings[i].fd);
        }
        greetings[i].fd = 0;
    }
}

/* The last port first, and each until its first response. A starting broker may reject them. */
static void greet(void)
{
    close_greetings();
    for (size_t i = fuzzed_world.port_count; i-- > 0;) {
        const struct buffer *bytes = &greetings[i].bytes;
        int fd = bytes->length > 0 ? input_connect((uint16_t)(FIRST_PORT + i)) : 0;
        if (fd > 0 && send(fd, bytes->data, bytes->length, MSG_NOSIGNAL) > 0) {
            poll(&(struct pollfd){fd, POLLIN}, 1, GREETING_MS);
        }
        greetings[i].fd = fd;
    }
}

static void start_broker(void)
{
    sigset_t signals; /* libFuzzer's alarm, and the one that stops the broker */
    sigset_t before;
    sigemptyset(&signals);
    sigaddset(&signals, SIGALRM);
    sigaddset(&signals, SIGTERM);
    atomic_store(&is_ready, false);
    atomic_store(&is_stopping, false);
    atomic_store(&has_named_cause, false);
    pthread_sigmask(SIG_BLOCK, &signals, &before);
    is_running = pthread_create(&broker_thread, NULL, serve, NULL) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    for (int waited_ms = 0; !atomic_load(&is_ready); waited_ms++) {
        assert(waited_ms < READY_MS && "the broker does not get ready");
        if (waited_ms % GREETING_MS == GREETING_MS / 2) {
            greet();
        }
        poll(NULL, 0, 1);
    }
    greet();
}

static void stop_broker(void)
{
    atomic_store(&is_stopping, true);
    pthread_kill(broker_thread, SIGTERM); /* NOLINT(bugprone-bad-signal-to-kill-thread,cert-*) */
    pthread_join(broker_thread, NULL);
    is_running = false;
    close_greetings();
}

/* The command gets the folder as $1, the world's name as $2 and its script as $3. */
static void run_shell(const char *command)
{
    const char *words[] = {"sh",         "-ec", command, "sh", folder, fuzzed_world.name,
                           WORLD_SCRIPT, NULL};
    char *arguments[sizeof words / sizeof *words];
    memcpy(arguments, words, sizeof words);
    pid_t child = 0;
    int status = posix_spawnp(&child, "sh", NULL, NULL, arguments, environ);
    while (status == 0 && waitpid(child, &status, 0) < 0) {
        assert(errno == EINTR);
    }
    assert(status == 0);
}

static void read_file(const char *name, struct buffer *content)
{
    char path[FILE_PATH_MAX];
    enum status status = file_read_whole(file_path_join(path, folder, name), FILE_BYTES, content);
    assert(status == STATUS_OK);
}

static bool write_file(const char *path, const void *data, size_t length)
{
    FILE *file = fopen(path, "we");
    if (file == NULL) {
        return false;
    }
    size_t written = fwrite(data, 1, length, file);
    return fclose(file) == 0 && written == length;
}

/* A user other than root becomes the root of a user namespace first. */
static bool enter_namespaces(void)
{
    char user[32];
    char group[32];
    (void)snprintf(user, sizeof user, "0 %u 1", getuid());
    (void)snprintf(group, sizeof group, "0 %u 1", getgid());
    if (geteuid() != 0 &&
        (unshare(CLONE_NEWUSER) != 0 || !write_file("/proc/self/setgroups", "deny", 4) ||
         !write_file("/proc/self/uid_map", user, strlen(user)) ||
         !write_file("/proc/self/gid_map", group, strlen(group)))) {
        return false;
    }
    if (unshare(CLONE_NEWNET | CLONE_NEWNS) != 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0) {
        return false;
    }
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_up =
        ioctl(fd, SIOCSIFFLAGS, &(struct ifreq){.ifr_name = "lo", .ifr_flags = IFF_UP}) == 0;
    close(fd);
    return is_up && mkdtemp(folder) != NULL && mount("none", folder, "tmpfs", 0, "size=1g") == 0;
}

/* Before the check for leaks. */
static void finish(void)
{
    if (is_running) {
        stop_broker();
    }
    umount2(folder, MNT_DETACH);
    rmdir(folder);
}

/* With so many features, libFuzzer's entropic schedule takes most of the time. A running broker
 * keeps memory between inputs, so leaks are looked for only at the exit. Few mutations in a row
 * keep most inputs well formed, and a short input has few requests to wait for. */
static void add_options(int *count, char ***words)
{
    static char options[][20] = {"-entropic=0", "-detect_leaks=0", "-mutate_depth=2",
                                 "-max_len=2048"};
    static char **all;
    size_t added = sizeof options / sizeof *options;
    all = memory_new_zero((size_t)*count + added + 1, sizeof *all);
    memcpy(all, *words, (size_t)*count * sizeof *all);
    for (size_t i = 0; i < added; i++) {
        all[(*count)++] = options[i];
    }
    *words = all;
}

int LLVMFuzzerInitialize(int *count, char ***words) /* NOLINT(readability-*) */
{
    add_options(count, words);
    if (!enter_namespaces()) {
        (void)fprintf(stderr, "This target needs root or user namespaces: %s\n", strerror(errno));
        exit(SKIP_STATUS);
    }
    (void)atexit(finish);
    log_set_output(read_log_line);
    run_shell("python3 \"$3\" settings $2 $1 " FIRST_PORT_TEXT);
    start_broker();
    run_shell("python3 \"$3\" fill $2 $1 " FIRST_PORT_TEXT);
    stop_broker();
    read_file("ids", &ids);
    for (size_t i = 0; i < fuzzed_world.port_count; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "greeting-%zu", i);
        read_file(name, &greetings[i].bytes);
    }
    run_shell("cd $1; mkdir first; mv data store first");
    return 0;
}

static void reset(void)
{
    if (is_running) {
        stop_broker();
    }
    if (input_count > 0 && !fuzzed_world.is_trusting) {
        start_broker();
        stop_broker();
    }
    run_shell("cd $1; rm -rf audit data store; cp -r first/data first/store .;"
              "[ -z \"${OTTLA_FUZZ_HISTORY-}\" ] || rm -f \"$OTTLA_FUZZ_HISTORY\"/input-*");
    start_broker();
    input_count = 0;
}

static void save_history(const uint8_t *data, size_t size)
{
    const char *history = getenv("OTTLA_FUZZ_HISTORY");
    char path[FILE_PATH_MAX];
    if (history != NULL) {
        (void)snprintf(path, sizeof path, "%s/input-%05u", history, input_count);
        bool is_saved = write_file(path, data, size);
        assert(is_saved);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) {
        return 0;
    }
    if (!is_running || input_count == fuzzed_world.inputs_per_reset) {
        reset();
    }
    input_count++;
    save_history(data, size);
    size_t port = (size_t)(data[0] & ~INPUT_IS_RAW) % fuzzed_world.port_count;
    bool is_raw = (data[0] & INPUT_IS_RAW) != 0;
    if (!input_send((uint16_t)(FIRST_PORT + port),
                    is_raw ? FRAMING_NONE : fuzzed_world.framings[port],
                    (struct view){data + 1, size - 1}, buffer_view(&ids))) {
        assert(fuzzed_world.is_trusting && "the broker has closed a port");
        reset();
    }
    return 0;
}
