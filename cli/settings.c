/* Prints the settings and runs those checks of a start that need no socket or data directory. */
#include "cli/settings.h"

#include <assert.h>
#include <stdio.h>

#include "base/log.h"
#include "broker/authorizer/authorizer.h"
#include "broker/config/key_status.h"
#include "server/broker.h"
#include "broker/config/listeners.h"

enum { ARENA_BYTES = 1024 * 1024 };

void settings_print_value(FILE *out, const char *value)
{
    assert(value != NULL);
    for (; *value != '\0'; value++) {
        if (*value == '\\' || (unsigned char)*value < ' ') {
            fprintf(out, "\\u%04x", *value);
        } else {
            fputc(*value, out);
        }
    }
    fputc('\n', out);
}

static bool passes_checks(const struct config *config)
{
    struct listeners listeners;
    struct view why = VIEW_NULL;
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    enum status status = listeners_resolve(config, NULL, &arena, &listeners, &why);
    if (status != STATUS_OK) {
        log_error("config", "%.*s", VIEW_PRINT(why));
    }
    const struct authorizer *authorizer = NULL;
    status = status == STATUS_OK ? authorizer_open(config, &arena, &authorizer) : status;
    arena_free(&arena);
    return status == STATUS_OK;
}

int settings_print(const struct config *config)
{
    assert(config != NULL);
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        enum config_key key = (enum config_key)i;
        if (config_origin(config, key) != CONFIG_ORIGIN_DEFAULT && config_has(config, key)) {
            bool is_secret = config_keys[key].type == CONFIG_TYPE_PASSWORD;
            printf("%s=", config_keys[key].name);
            settings_print_value(stdout, is_secret ? "[hidden]" : config_string(config, key));
        }
    }
    config_log_notes(config);
    return broker_accepts_keys(config) && passes_checks(config) ? 0 : 1;
}
