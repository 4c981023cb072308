/* What the metadata says of this node's own configuration (KIP-226): values for all brokers and for
 * this one, which topics without a value of their own follow. Owns the image's configuration and
 * its shared defaults.
 *
 * Happy path: a record of such a value is noted; when the run of records ends, the configuration is
 * made anew from the one that the node started with, and every topic gets a picture with what that
 * makes of its settings. There are many topics, but such records are few. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/describe.h"
#include "broker/config/key_status.h"
#include "broker/config/settings.h"
#include "broker/config/topic_name.h"
#include "broker/config/value.h"
#include "broker/metadata/image_state.h"

/* Whether it is about this node; *origin says how it counts. */
static bool is_of_this(const struct image *image, struct view resource, enum config_origin *origin)
{
    int64_t id = -1;
    *origin = resource.length == 0 ? CONFIG_ORIGIN_ALL_BROKERS : CONFIG_ORIGIN_ONE_BROKER;
    return resource.length == 0 || (config_number_parse(resource, &id) &&
                                    id == config_int(image->own, CONFIG_NODE_ID));
}

/* Whether the configuration says something of this node; *setting is what. */
static bool read_setting(const struct image *image, const struct image_config *from,
                         struct config_setting *setting)
{
    setting->value = from->value;
    return from->resource_type == CONFIG_RESOURCE_BROKER &&
           is_of_this(image, from->resource, &setting->origin) &&
           config_key_find(CONFIG_SCOPE_BROKER, from->name, &setting->key) &&
           setting_is_key(setting->key);
}

void image_settings_note(struct image *image, const struct config_record *record)
{
    struct image_config config = {record->resource_type, record->resource_name, record->name,
                                  record->value};
    struct config_setting setting;
    if (read_setting(image, &config, &setting)) {
        image->settings_changed = true;
        image->topics_changed |= setting_is_for_topics(setting.key);
    }
}

/* Config providers are resolved at startup only, so a dynamic config.providers has no effect. */
static void log_ignored_settings(const struct config *before, const struct config *after)
{
    struct key_list list = {.title = "Ignored dynamic keys, which have no effect in this version"};
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        enum config_key key = (enum config_key)i;
        bool is_new = config_origin(after, key) >= CONFIG_ORIGIN_ALL_BROKERS &&
                      config_origin(before, key) < CONFIG_ORIGIN_ALL_BROKERS;
        bool is_supported = config_keys[key].status == CONFIG_STATUS_SUPPORTED;
        if (is_new && (!is_supported || key == CONFIG_CONFIG_PROVIDERS)) {
            key_list_add(&list, view_text(config_keys[key].name));
        }
    }
    key_list_log(&list);
}

static void make_config(struct image *image)
{
    struct config_setting *settings = memory_new_zero(image->config_count + 1, sizeof *settings);
    struct image_config config;
    size_t count = 0;
    size_t cursor = 0;
    while (image_next_config(image, &cursor, &config)) {
        count += read_setting(image, &config, &settings[count]) ? 1 : 0;
    }
    struct config *before = image->config;
    image->config = config_with(image->own, settings, count);
    log_ignored_settings(before, image->config);
    config_free(before);
    free(settings);
}

struct settings_share *image_settings_share(struct image *image, const struct topic_parts *topic)
{
    bool has_coordinator = topic_has_coordinator(topic->name);
    if (topic->override_count == 0 && !has_coordinator) {
        return settings_share_ref(image->defaults);
    }
    struct settings_share *share =
        settings_share_new(image->config, topic->overrides, topic->override_count);
    if (has_coordinator) { /* Kafka and releases up to 0.6.0 may have stored another policy */
        share->settings.compacts = true;
        share->settings.deletes = false;
    }
    return share;
}

static void renew_topic(struct image *image, struct topic_image *topic,
                        struct image_changes *changes)
{
    struct topic_parts parts = topic_image_parts(topic);
    struct settings_share *share = image_settings_share(image, &parts);
    image_replace_topic(image, topic, topic_image_new(&parts, share), changes);
}

/* The index changes meanwhile, so that the topics are listed first. */
static void renew_topics(struct image *image, struct image_changes *changes)
{
    uint32_t count = 0;
    uint32_t cursor = 0;
    struct topic_image *topic;
    struct topic_image **topics = memory_new_zero(image_topic_count(image) + 1, sizeof(void *));
    while ((topic = image_next_topic(image, &cursor)) != NULL) {
        topics[count++] = topic;
    }
    assert(count == image_topic_count(image));
    settings_share_unref(image->defaults);
    image->defaults = settings_share_new(image->config, NULL, 0);
    for (uint32_t i = 0; i < count; i++) {
        renew_topic(image, topics[i], changes);
    }
    free(topics);
}

static bool has_override(const struct topic_image *topic, enum config_key key)
{
    return topic != NULL &&
           topic_override_find(topic->overrides, topic->override_count, key) != NULL;
}

/* Logs the settings without effect that the change introduces. At startup the changes are the
 * topic's whole history, so only settings that `current` still has are logged. */
static void log_ignored_of_topic(const struct image_change *change,
                                 const struct topic_image *current)
{
    char title[KEY_LIST_BYTES / 2];
    struct key_list list = {.title = title};
    assert(change->after != NULL && current != NULL);
    snprintf(title, sizeof title, "Ignored keys of topic %.*s, which have no effect",
             VIEW_PRINT(current->name));
    for (uint32_t i = 0; i < change->after->override_count; i++) {
        enum config_key key = change->after->overrides[i].key;
        if (config_keys[key].status == CONFIG_STATUS_IGNORED &&
            !has_override(change->before, key) && has_override(current, key)) {
            key_list_add(&list, view_text(config_keys[key].name));
        }
    }
    key_list_log(&list);
}

static void log_ignored_of_topics(const struct image *image, const struct image_changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct topic_image *after = changes->items[i].after;
        const struct topic_image *current =
            after == NULL ? NULL : image_topic_by_id(image, after->id);
        if (current != NULL && !current->is_internal) {
            log_ignored_of_topic(&changes->items[i], current);
        }
    }
}

void image_settings_finish(struct image *image, struct image_changes *changes)
{
    assert(!image->draft.is_active);
    if (image->settings_changed) {
        make_config(image);
    }
    if (image->topics_changed) {
        renew_topics(image, changes);
    }
    log_ignored_of_topics(image, changes);
    image->settings_changed = false;
    image->topics_changed = false;
}
