/* The need for a capability is found by trying the configured paths without it. What is needed is
 * kept for good, because the broker creates files, and binds its ports again when it restarts. */
#include "server/hardening/capabilities.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/config/config.h"
#include "broker/config/endpoint.h"
#include "broker/config/listeners.h"

#define BIT(capability) (UINT64_C(1) << (capability))
#define FILE_CAPABILITIES (BIT(CAP_DAC_OVERRIDE) | BIT(CAP_DAC_READ_SEARCH) | BIT(CAP_FOWNER))

enum { USUAL_UNPRIVILEGED_PORT = 1024, LISTENERS_ARENA_BYTES = 1024 * 1024 };

static uint64_t get_permitted(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[2] = {0};
    (void)syscall(SYS_capget, &header, data);
    return data[0].permitted | (uint64_t)data[1].permitted << 32;
}

/* Also empties the inheritable set, and with it the ambient set. */
static bool set_capabilities(uint64_t permitted, uint64_t effective)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[2] = {
        {.effective = (uint32_t)effective, .permitted = (uint32_t)permitted},
        {.effective = (uint32_t)(effective >> 32), .permitted = (uint32_t)(permitted >> 32)},
    };
    assert((effective & ~permitted) == 0);
    return syscall(SYS_capset, &header, data) == 0;
}

static bool is_denied(int directory, const char *path, int mode)
{
    return faccessat(directory, path, mode, AT_EACCESS) != 0 && errno == EACCES;
}

/* Checks the directory and its entries, or the ancestor in which it will be created. */
static bool is_data_denied(const char *path)
{
    char ancestor[PATH_MAX];
    assert(strlen(path) < sizeof ancestor);
    DIR *directory = opendir(path);
    if (directory == NULL && errno == ENOENT) {
        (void)snprintf(ancestor, sizeof ancestor, "%s", path);
        char *at = ancestor;
        while (strlen(at) > 1 && access(at, F_OK) != 0) {
            at = dirname(at);
        }
        return is_denied(AT_FDCWD, at, W_OK | X_OK);
    }
    if (directory == NULL) {
        return errno == EACCES;
    }
    bool denied = false;
    for (const struct dirent *entry; !denied && (entry = readdir(directory)) != NULL;) {
        denied = strcmp(entry->d_name, "..") != 0 &&
                 is_denied(dirfd(directory), entry->d_name, R_OK | W_OK);
    }
    closedir(directory);
    return denied;
}

static bool is_store_denied(struct view key, struct view value, char path[PATH_MAX])
{
    const char *suffix = "store.location";
    size_t length = strlen(suffix);
    if (value.length == 0 || key.length < length ||
        !view_is(view_slice(key, key.length - length, length), suffix)) {
        return false;
    }
    (void)snprintf(path, PATH_MAX, "%.*s", (int)value.length, (const char *)value.data);
    return is_denied(AT_FDCWD, path, R_OK);
}

/* Finds a data directory, key store or trust store that the effective capabilities do not open. */
static bool find_denied_path(const struct config *config, char path[PATH_MAX])
{
    uint32_t count = 0;
    const struct view *directories = config_data_directories(config, &count);
    bool found = false;
    assert(count > 0);
    for (uint32_t i = 0; i < count && !found; i++) {
        (void)snprintf(path, PATH_MAX, "%.*s", (int)directories[i].length,
                       (const char *)directories[i].data);
        found = is_data_denied(path);
    }
    directories = config_list(config, CONFIG_OTTLA_JOURNAL_DIRS, &count);
    for (uint32_t i = 0; i < count && !found; i++) {
        (void)snprintf(path, PATH_MAX, "%.*s", (int)directories[i].length,
                       (const char *)directories[i].data);
        found = is_data_denied(path);
    }
    for (int i = 0; i < BROKER_CONFIG_COUNT && !found; i++) {
        found = is_store_denied(view_text(config_keys[i].name),
                                config_text(config, (enum config_key)i), path);
    }
    struct view key = VIEW_NULL;
    struct view value = VIEW_NULL;
    for (int i = 0; !found && config_extra_at(config, i, &key, &value); i++) {
        found = is_store_denied(key, value, path);
    }
    return found;
}

static long first_unprivileged_port(void)
{
    char text[16] = "";
    int file = open("/proc/sys/net/ipv4/ip_unprivileged_port_start", O_RDONLY | O_CLOEXEC);
    bool is_read = file >= 0 && read(file, text, sizeof text - 1) > 0;
    if (file >= 0) {
        close(file);
    }
    return is_read ? strtol(text, NULL, 10) : USUAL_UNPRIVILEGED_PORT;
}

/* The lowest port that the broker binds. Invalid settings are reported later, by their users. */
static uint16_t lowest_port(const struct config *config)
{
    struct arena arena;
    struct listeners listeners = {0};
    struct view text = VIEW_NULL;
    uint16_t port = 0;
    bool has_http = host_port_parse(config_text(config, CONFIG_OTTLA_HTTP_LISTENER), &text, &port);
    uint16_t lowest = has_http && port != 0 ? port : UINT16_MAX;
    arena_init(&arena, LISTENERS_ARENA_BYTES);
    if (listeners_resolve(config, "localhost", &arena, &listeners, &text) == STATUS_OK) {
        for (int i = 0; i < listeners.count; i++) {
            port = listeners.items[i].port;
            lowest = port != 0 && port < lowest ? port : lowest;
        }
    }
    arena_free(&arena);
    assert(lowest != 0);
    return lowest;
}

static uint64_t needed_capabilities(const struct config *config, uint64_t held)
{
    uint64_t needed = 0;
    char path[PATH_MAX];
    if ((held & FILE_CAPABILITIES) != 0 && set_capabilities(held, 0) &&
        find_denied_path(config, path)) {
        log_warn("server",
                 "Keeping the capabilities that override file permissions: uid %u cannot use %s "
                 "without them. To run without capabilities, start the broker as the owner of "
                 "these files, or change their owner.",
                 geteuid(), path);
        needed |= FILE_CAPABILITIES;
    }
    uint16_t port = (held & BIT(CAP_NET_BIND_SERVICE)) != 0 ? lowest_port(config) : UINT16_MAX;
    if (port < first_unprivileged_port()) {
        log_info("server",
                 "Keeping the capability CAP_NET_BIND_SERVICE for port %u. To run without it, use "
                 "a higher port or lower the sysctl net.ipv4.ip_unprivileged_port_start.",
                 port);
        needed |= BIT(CAP_NET_BIND_SERVICE);
    }
    return needed & held;
}

void capabilities_drop(const struct config *config)
{
    uint64_t held = get_permitted();
    if (held == 0) {
        return;
    }
    uint64_t kept = needed_capabilities(config, held);
    assert((kept & ~held) == 0);
    /* The bounding set stays: it only limits execve, which no-new-privileges does too. */
    if (!set_capabilities(kept, kept)) {
        log_warn("server", "Cannot drop capabilities: %s. Start the broker without them.",
                 strerror(errno));
    } else if ((held & FILE_CAPABILITIES) != 0 && (kept & FILE_CAPABILITIES) == 0) {
        log_info("server", "Dropped capabilities: file permissions now apply to uid %u.",
                 geteuid());
    }
}
