/* The file is beside the health check's, in memory. Each value in it ends with a zero byte. */
#include "cli/container/early_users.h"

#include <assert.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "cli/container/health.h"
#include "cli/container/variables.h"
#include "io/config_file.h"
#include "io/file_whole.h"

#define SUFFIX ".users"

enum { MAX_BYTES = 1024 * 1024 };

bool early_users_are_possible(void)
{
    static const char *const signs[] = {"KAFKA_LISTENERS", "KAFKA_ADVERTISED_LISTENERS",
                                        "KAFKA_CFG_LISTENERS", "KAFKA_CFG_ADVERTISED_LISTENERS"};
    bool is_for_broker = false;
    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++) {
        is_for_broker |= variable(signs[i]) != NULL;
    }
    return is_for_broker && variable_image_root() != NULL &&
           !health_has_begun(variable_image_root());
}

bool early_users_add(const char *credential)
{
    char path[PATH_MAX];
    assert(credential[0] != '\0');
    health_state_path(variable_image_root(), SUFFIX, path);
    int file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
    size_t length = strlen(credential) + 1;
    bool is_written = file >= 0 && write(file, credential, length) == (ssize_t)length;
    if (file >= 0) {
        close(file);
    }
    return is_written;
}

void early_users_take(struct plan *plan)
{
    char path[PATH_MAX];
    struct buffer content = {0};
    health_state_path(plan->root, SUFFIX, path);
    if (config_file_is_absent(path)) {
        return;
    }
    if (file_read_whole(path, MAX_BYTES, &content) != STATUS_OK) {
        log_warn(PLAN_LOG, "Cannot read the users of kafka-configs --zookeeper from %s.", path);
        buffer_free(&content);
        return;
    }
    buffer_append(&content, "", 1);
    for (const char *at = (const char *)content.data; *at != '\0'; at += strlen(at) + 1) {
        plan_add_user(plan, plan_text(plan, "%s", at));
        if ((const uint8_t *)at + strlen(at) + 1 == content.data + content.length) {
            break; /* a cut value, which the format step rejects */
        }
    }
    buffer_free(&content);
    unlink(path);
}
