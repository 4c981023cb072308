/* Names outside the key table are passed on too, so that they get a warning. */
#include "broker/config/remote/http_tls_keys.h"

#include <assert.h>

#include "base/buffer.h"
#include "broker/config/process_settings.h"

struct selection {
    const struct config *config;
    struct arena *arena;
    struct view start;
    struct buffer settings; /* of struct tls_setting */
};

static const char *text_in(struct arena *arena, struct view text)
{
    if (text.data == NULL) {
        return NULL;
    }
    return (const char *)arena_format(arena, "%.*s", (int)text.length, (const char *)text.data)
        .data;
}

static void add_if_below(struct selection *selection, struct view name, struct view value)
{
    struct arena *arena = selection->arena;
    size_t length = selection->start.length;
    if (value.data != NULL && name.length >= length &&
        view_equal(view_slice(name, 0, length), selection->start)) {
        const struct tls_setting setting = {text_in(arena, name), text_in(arena, value)};
        buffer_append(&selection->settings, &setting, sizeof setting);
    }
}

bool config_read_http_tls(const struct config *config, struct http_tls_keys keys,
                          enum config_key bundle, struct arena *arena, struct http_tls *tls,
                          struct security_failure *failure)
{
    struct selection selection = {config, arena, arena_format(arena, "%sssl.", keys.prefix)};
    struct view name;
    struct view value;
    assert(keys.count == 0);
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        if (config_origin(config, (enum config_key)i) != CONFIG_ORIGIN_DEFAULT) {
            add_if_below(&selection, view_text(config_keys[i].name),
                         config_text(config, (enum config_key)i));
        }
    }
    for (int i = 0; config_extra_at(config, i, &name, &value); i++) {
        add_if_below(&selection, name, value);
    }
    keys.settings = (const void *)selection.settings.data;
    keys.count = selection.settings.length / sizeof *keys.settings;
    keys.bundle = (struct tls_setting){config_keys[bundle].name, config_string(config, bundle)};
    bool is_read = http_tls_read(&keys, arena, tls, failure);
    buffer_free(&selection.settings);
    return is_read;
}
