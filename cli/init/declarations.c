/* These checks run before the data directory is touched. */
#include "cli/init/declarations.h"

#include "base/log.h"
#include "broker/config/topic_config.h"
#include "broker/config/topic_name.h"
#include "client/provision/manifest_files.h"

static void check_topic(struct manifest *manifest, const struct manifest_topic *topic)
{
    struct view why = VIEW_EMPTY;
    if (topic_name_check(view_text(topic->name), manifest->arena, &why) != STATUS_OK) {
        manifest_fail(manifest, topic->place, "%.*s", VIEW_PRINT(why));
    }
    if (topic_is_internal(view_text(topic->name))) {
        manifest_fail(manifest, topic->place, "the broker creates %s itself", topic->name);
    }
    for (int32_t i = 0; i < topic->config_places.count; i++) {
        const struct prop *setting = &topic->config.items[i];
        const char *place = topic->config_places.items[i];
        struct topic_override checked;
        enum status status = topic_override_check(
            view_text(setting->key), view_text(setting->value), manifest->arena, &checked, &why);
        if (status == STATUS_NOT_FOUND) {
            manifest_fail(manifest, place, "a topic has no setting %s", setting->key);
        } else if (status != STATUS_OK) {
            manifest_fail(manifest, place, "%.*s", VIEW_PRINT(why));
        }
    }
}

bool declarations_load(struct manifest *manifest, const struct config *config)
{
    struct view path = config_text(config, CONFIG_OTTLA_INIT_FILE);
    if (path.length > 0 && config_is_controller_only(config)) {
        log_warn("init", "Ignoring ottla.init.file: only a broker applies it.");
    } else if (path.length > 0) {
        manifest_load(manifest, text_of(manifest->arena, path));
    }
    if (manifest_finish(manifest)) {
        EACH(topic, manifest->topics) {
            check_topic(manifest, topic);
        }
    }
    if (manifest->error != NULL) {
        log_error("init", "%s", manifest->error);
    }
    return manifest->error == NULL;
}
