/* The file is empty while the broker starts and then holds HOST:PORT, followed by SECURED if the
 * check can only connect there. It lives in /dev/shm, which is writable with a read-only root and
 * empty after a restart. Its name has the host name in it, because containers may share that
 * directory. */
#include "cli/container/health.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/quorum/early_question.h"
#include "cli/container/plan.h"

#define SECURED " secured"

enum { ADDRESS_MAX_BYTES = 300 };

void health_state_path(const char *root, const char *suffix, char path[PATH_MAX])
{
    char host[HOST_NAME_MAX + 1] = "";
    assert(root != NULL);
    gethostname(host, sizeof host - 1);
    snprintf(path, PATH_MAX, "%s/dev/shm/ottla-%s%s", root, host, suffix);
}

int health_begin(const char *root)
{
    char path[PATH_MAX];
    health_state_path(root, "", path);
    unlink(path);
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (file < 0) {
        log_warn(PLAN_LOG, "The built-in health check cannot see this broker: %s: %s.", path,
                 strerror(errno));
    } else {
        fchmod(file, 0644); /* it has only the address, and any user may run the check */
        flock(file, LOCK_EX);
    }
    return file;
}

/* The start script creates the file too, but only a broker locks it. */
bool health_has_begun(const char *root)
{
    char path[PATH_MAX];
    health_state_path(root, "", path);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    bool is_locked = file >= 0 && flock(file, LOCK_SH | LOCK_NB) != 0;
    if (file >= 0) {
        close(file);
    }
    return is_locked;
}

void health_publish(int file, struct view host, uint16_t port, bool is_secured)
{
    assert(host.length > 0 && port != 0);
    bool is_ipv6 = memchr(host.data, ':', host.length) != NULL;
    if (file >= 0 && dprintf(file, "%s%.*s%s:%u%s", is_ipv6 ? "[" : "", VIEW_PRINT(host),
                             is_ipv6 ? "]" : "", port, is_secured ? SECURED : "") < 0) {
        log_warn(PLAN_LOG, "Cannot write the health check's file: %s.", strerror(errno));
    }
}

void health_withdraw(int file)
{
    if (file >= 0 && (ftruncate(file, 0) != 0 || lseek(file, 0, SEEK_SET) != 0)) {
        log_warn(PLAN_LOG, "Cannot empty the health check's file: %s.", strerror(errno));
    }
}

/* Testcontainers copies its start script into the running container. A test may take the first
 * passed health check for a ready broker. */
static bool awaits_start_script(const char *root)
{
    static const char script[] = "/testcontainers_start.sh";
    char text[PATH_MAX];
    snprintf(text, sizeof text, "%s/proc/1/cmdline", root);
    int file = open(text, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return false;
    }
    ssize_t length = read(file, text, sizeof text);
    close(file);
    return length > 0 && memmem(text, (size_t)length, script, strlen(script)) != NULL;
}

int health_check(const char *root)
{
    char path[PATH_MAX];
    char text[ADDRESS_MAX_BYTES];
    health_state_path(root, "", path);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        *strrchr(path, '/') = '\0';
        bool is_idle = errno == ENOENT && access(path, W_OK) == 0;
        puts(is_idle ? "No broker was started in this container."
                     : "The health check needs a writable /dev/shm.");
        return is_idle && !awaits_start_script(root) ? 0 : 1;
    }
    ssize_t length = read(file, text, sizeof text);
    close(file);
    struct view address = {(const uint8_t *)text, length > 0 ? (size_t)length : 0};
    const uint8_t *secured = memmem(address.data, address.length, SECURED, strlen(SECURED));
    address.length = secured != NULL ? (size_t)(secured - address.data) : address.length;
    struct early_target target = {0};
    if (!host_port_parse(address, &target.host, &target.port)) {
        puts("The broker is not ready yet.");
        return 1;
    }
    struct buffer response = {0};
    struct view body = VIEW_NULL;
    bool responds = secured != NULL ? early_question_connects(&target)
                                    : early_question_cluster(&target, &response, &body);
    buffer_free(&response);
    printf("The broker %s at %.*s.\n", responds ? "is ready" : "does not respond",
           VIEW_PRINT(address));
    return responds ? 0 : 1;
}
