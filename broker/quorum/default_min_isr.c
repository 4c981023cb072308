/* The first value of the cluster's min.insync.replicas, and the warning about a static one. */
#include "broker/quorum/default_min_isr.h"

#include "base/log.h"
#include "broker/config/describe.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/machine.h"
#include "broker/replica/status.h"
#include "messages/metadata_records.h"

/* Kafka also records a 1, which then overrides the brokers' files. */
void default_min_isr_record(const struct config *config, struct record_list *records)
{
    if (config_is_controller_only(config) && config_int(config, CONFIG_MIN_INSYNC_REPLICAS) > 1) {
        struct config_record record = {
            .resource_type = CONFIG_RESOURCE_BROKER,
            .resource_name = VIEW_EMPTY,
            .name = view_text(config_keys[CONFIG_MIN_INSYNC_REPLICAS].name),
            .value = config_text(config, CONFIG_MIN_INSYNC_REPLICAS),
        };
        record_list_add(records, &config_record_type, 0, &record);
    }
}

void default_min_isr_check(struct metadata_log *log)
{
    if (log->is_min_isr_checked || !log->announced || log->group == NULL ||
        image_broker_count(log->image) == 0 ||
        (!group_status(log->group).leads && !metadata_group_is_current(log->group))) {
        return;
    }
    log->is_min_isr_checked = true;
    const struct config *own = log->broker->config;
    const struct config *effective = image_broker_config(log->image);
    int32_t value = config_int(own, CONFIG_MIN_INSYNC_REPLICAS);
    int32_t effective_value = config_int(effective, CONFIG_MIN_INSYNC_REPLICAS);
    bool is_dynamic =
        config_origin(effective, CONFIG_MIN_INSYNC_REPLICAS) == CONFIG_ORIGIN_ALL_BROKERS;
    if (value != effective_value &&
        config_origin(own, CONFIG_MIN_INSYNC_REPLICAS) != CONFIG_ORIGIN_DEFAULT) {
        log_warn("config",
                 "This node's min.insync.replicas=%d has no effect: the dynamic default of the "
                 "cluster is %d. Change that with kafka-configs.sh.",
                 value, effective_value);
    } else if (value > 1 && !is_dynamic && config_is_controller_only(own)) {
        log_warn("config",
                 "This node's min.insync.replicas=%d has no effect: a controller's value applies "
                 "only to a new cluster. Set it on the brokers, or with kafka-configs.sh.",
                 value);
    }
}
