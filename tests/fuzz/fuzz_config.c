/* A properties file from its bytes to the listeners and voters: a configuration or a message. */
#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "broker/config/config.h"
#include "broker/config/leader_keys.h"
#include "broker/config/listeners.h"
#include "broker/config/syntax/variable_text.h"
#include "io/java_options.h"

enum { ARENA_BYTES = 1 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void resolve(const struct config *config)
{
    struct arena arena;
    struct listeners listeners;
    struct quorum_voter *voters = NULL;
    int count = 0;
    struct view why = VIEW_NULL;
    arena_init(&arena, ARENA_BYTES);
    enum status status = listeners_resolve(config, "host", &arena, &listeners, &why);
    assert(status != STATUS_OK || listeners.count > 0);
    if (status == STATUS_OK) {
        status = quorum_voters_parse(config, &arena, &voters, &count, &why);
    }
    assert(status == STATUS_OK || status == STATUS_LIMIT || why.length > 0);
    arena_free(&arena);
}

/* The input as the value of variables. Options that could name a file are left out. */
static void read_variables(struct view bytes)
{
    static const char *const keys[] = {"listeners", "opts"};
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        struct variable_text text;
        assert(variable_text_read(view_text(keys[i]), bytes, &arena, &text) == STATUS_OK);
        assert(text.value.length <= bytes.length);
    }
    (void)leader_key_fault(CONFIG_OTTLA_LEADER_DEMOTED_BROKERS, bytes);
    char script[512];
    char jvm[512];
    snprintf(script, sizeof script, "KAFKA_OPTS=%.*s", VIEW_PRINT(bytes));
    snprintf(jvm, sizeof jvm, "_JAVA_OPTIONS=%.*s", VIEW_PRINT(bytes));
    if (memchr(bytes.data, '@', bytes.length) == NULL && strstr(jvm, "XX") == NULL) {
        char *const environment[] = {script, jvm, NULL};
        java_options_path(java_options_read(environment, true, &arena), "a", &arena);
    }
    arena_free(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* Only the env provider is enabled, so that no input opens a file of this machine. */
    static const char *const overrides[] = {
        "config.providers=env",
        "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
        "config.providers.env.param.allowlist.pattern=.*",
    };
    char variable[] = "A=1";
    char *const environment[] = {variable, NULL};
    char path[32];
    char why[CONFIG_WHY_BYTES];
    int fd = memfd_create("properties", MFD_CLOEXEC);
    ssize_t written = write(fd, data, size);
    assert(written == (ssize_t)size);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    struct config_sources sources = {path, environment, overrides, 3};
    struct config *config = NULL;
    if (config_load(&sources, &config, why) == STATUS_OK) {
        resolve(config);
    } else {
        assert(config == NULL && strlen(why) > 0);
    }
    config_free(config);
    close(fd);
    read_variables(size > 0 ? (struct view){data, size} : VIEW_EMPTY);
    return 0;
}
