/* Derives a topic's replication factor from its record and the brokers' registrations. */
#include "broker/metadata/replication_factor.h"

#include "base/min_max.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/replica_list.h"

const enum config_key factor_keys[FACTOR_KEY_COUNT] = {
    CONFIG_DEFAULT_REPLICATION_FACTOR, CONFIG_OFFSETS_TOPIC_REPLICATION_FACTOR,
    CONFIG_TRANSACTION_STATE_LOG_REPLICATION_FACTOR,
    CONFIG_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR};

enum config_key factor_key(struct view topic_name)
{
    if (view_is(topic_name, TOPIC_TRANSACTION_STATE)) {
        return CONFIG_TRANSACTION_STATE_LOG_REPLICATION_FACTOR;
    }
    if (view_is(topic_name, TOPIC_SHARE_GROUP_STATE)) {
        return CONFIG_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR;
    }
    return topic_is_internal(topic_name) ? CONFIG_OFFSETS_TOPIC_REPLICATION_FACTOR
                                         : CONFIG_DEFAULT_REPLICATION_FACTOR;
}

int16_t factor_set_in(const struct config *config, enum config_key key)
{
    if (config_origin(config, key) == CONFIG_ORIGIN_DEFAULT) {
        return 0;
    }
    return (int16_t)max_i64(min_i64(config_int(config, key), INT16_MAX), 0);
}

/* Negative for a broker of release 0.7.0, which does not tell. */
static int16_t registered_value(const struct register_broker_record *broker, enum config_key key)
{
    for (int32_t i = 0; i < broker->features_count; i++) {
        if (view_is(broker->features[i].name, config_keys[key].name)) {
            return broker->features[i].max_supported_version;
        }
    }
    return -1;
}

int16_t factor_set_in_cluster(const struct image *image, enum config_key key)
{
    int16_t max = 0;
    for (int i = 0; i < image_broker_count(image); i++) {
        max = (int16_t)max_i64(max, registered_value(image_broker(image, i), key));
    }
    return max > 0 ? max : factor_set_in(image_broker_config(image), key);
}

static int32_t factor_of_key(const struct image *image, enum config_key key)
{
    for (int i = 0; i < image_broker_count(image); i++) {
        if (registered_value(image_broker(image, i), key) < 0) {
            return 0;
        }
    }
    int16_t set = factor_set_in_cluster(image, key);
    return set > 0 ? set : USUAL_REPLICATION_FACTOR;
}

int32_t factor_wanted(const struct image *image, const struct topic_image *topic)
{
    int64_t wanted = topic->wanted_factor;
    if (wanted == FACTOR_DEFAULT) {
        wanted = min_i64(factor_of_key(image, factor_key(topic->name)), USUAL_REPLICATION_FACTOR);
    } else if (wanted == FACTOR_UNRECORDED && topic->is_internal) {
        wanted = factor_of_key(image, factor_key(topic->name));
    }
    return (int32_t)max_i64(min_i64(wanted, REPLICA_LIST_MAX), 0);
}
