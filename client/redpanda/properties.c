/* The table of Redpanda's properties that have a key, and patterns of NAME=VALUE for the others. */
#include "client/redpanda/properties.h"

#include <fnmatch.h>
#include <string.h>

#include "client/metadata.h"

const struct redpanda_key redpanda_keys[] = {
    {"auto_create_topics_enabled", "auto.create.topics.enable"},
    {"cluster_id", "cluster.id"},
    {"data_directory", "log.dirs"},
    {"default_topic_partitions", "num.partitions"},
    {"default_topic_replications", "default.replication.factor"},
    {"delete_retention_ms", "log.retention.ms"},
    {"delete_topic_enable", "delete.topic.enable"},
    {"group_initial_rebalance_delay", "group.initial.rebalance.delay.ms"},
    {"group_max_session_timeout_ms", "group.max.session.timeout.ms"},
    {"group_min_session_timeout_ms", "group.min.session.timeout.ms"},
    {"group_topic_partitions", "offsets.topic.num.partitions"},
    {"kafka_batch_max_bytes", "message.max.bytes"},
    {"kafka_connections_max", "max.connections"},
    {"kafka_connections_max_per_ip", "max.connections.per.ip"},
    {"kafka_request_max_bytes", "socket.request.max.bytes"},
    {"kafka_sasl_max_reauth_ms", "connections.max.reauth.ms"},
    {"log_cleanup_policy", "log.cleanup.policy"},
    {"log_compression_type", "compression.type"},
    {"log_message_timestamp_type", "log.message.timestamp.type"},
    {"log_retention_ms", "log.retention.ms"},
    {"log_segment_ms", "log.roll.ms"},
    {"log_segment_size", "log.segment.bytes"},
    {"min_compaction_lag_ms", "log.cleaner.min.compaction.lag.ms"},
    {"node_id", "node.id"},
    {"rack", "broker.rack"},
    {"retention_bytes", "log.retention.bytes"},
    {"tombstone_retention_ms", "log.cleaner.delete.retention.ms"},
    {"transaction_max_timeout_ms", "transaction.max.timeout.ms"},
    {0},
};

/* Ottla behaves like this in any case, or more safely. */
static const char given[] =
    "@(enable_@(idempotence|transactions|rack_awareness|leader_balancer)=true|"
    "@(cloud_storage_enable*|data_transforms_enabled|iceberg_enabled|audit_enabled)=false|"
    "minimum_topic_replications=1|internal_topic_replication_factor=[13]|tls_min_version=v1.[012]|"
    "@(write_caching_default|enable_schema_id_validation|redpanda.remote.delete)=*|"
    "redpanda.@(remote.@(read|write|recovery)|*.validation)=false|redpanda.iceberg.mode=disabled)";

static const char safeguards[] =
    "@(*@(_tls*.enabled|crl_file|p12_file|enable_authorization)|tls_min_version|tls_*cipher_suites|"
    "@(audit|cloud_storage|recovery_mode)_enabled|fips_mode|storage_strict_data_init|"
    "kafka_no@(delete|produce)_topics*|sasl_mechanisms_overrides*|group_offset_retention_sec|"
    "minimum_topic_replications|internal_topic_replication_factor)";

static const char tuning[] =
    "@(@(raft|rpc|rps|storage|segment|fetch|reclaim|readers|health|node_status|compaction|"
    "compacted|"
    "log_compaction|log_segment|topic_partitions|topic_fds|partition_autobalancing|leader_balancer|"
    "core_balancing|kafka_qdc|kafka_rpc|kafka_tcp|space_management|disk|controller|metadata|max|"
    "id_allocator|transaction_coordinator|developer)_*|"
    "*@(memory|metrics|usage|_timeout|_cache|_chunk_|retention[._]local)*)";

static bool matches(const char *pattern, const char *text)
{
    enum { MAX_BYTES = 256 }; /* bounds the backtracking */
    return strlen(text) <= MAX_BYTES && fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static bool is_given(struct arena *arena, struct prop setting)
{
    return matches(given, text_format(arena, "%s=%s", setting.key, setting.value));
}

bool redpanda_is_needless(struct arena *arena, struct prop setting)
{
    return is_given(arena, setting) ||
           (matches(tuning, setting.key) && !matches(safeguards, setting.key) &&
            !matches("*@(_tls|sasl|oidc)*", setting.key));
}

bool redpanda_is_safeguard(struct arena *arena, struct prop setting)
{
    return matches(safeguards, setting.key) && !is_given(arena, setting) &&
           !matches("?(false|disabled|null|~)", setting.value);
}

const char *redpanda_key_of(const char *property)
{
    const struct redpanda_key *row = redpanda_keys;
    while (row->property != NULL && strcmp(row->property, property) != 0) {
        row++;
    }
    return row->key;
}

bool redpanda_read_config(struct client *client, struct arena *arena,
                          struct resource_config *config)
{
    struct cluster_info cluster;
    struct resource_configs configs;
    if (!client_cluster(client, arena, &cluster)) {
        return false;
    }
    const char *id = cluster.nodes.count > 0 ? text_number(arena, cluster.nodes.items[0].id) : "";
    if (!admin_describe_configs(client, arena, ADMIN_BROKER, (struct strings){&id, 1}, false,
                                &configs)) {
        return false;
    }
    *config = configs.items[0];
    return true;
}

bool redpanda_set_properties(struct client *client, struct arena *arena, struct props settings,
                             struct strings *skipped)
{
    struct resource_config config;
    struct props changed = {0};
    struct strings deleted = {0};
    if (!redpanda_read_config(client, arena, &config)) {
        return false;
    }
    EACH(setting, settings) {
        const char *key = redpanda_key_of(setting->key);
        const char *current = key != NULL ? admin_config_value(&config, key) : NULL;
        const char *value = setting->value != NULL ? setting->value : "";
        if (key == NULL && !redpanda_is_needless(arena, (struct prop){setting->key, value})) {
            return failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                               "Ottla has no setting for Redpanda's property %s that can change "
                               "while it runs. See docs/redpanda.md.",
                               setting->key);
        }
        if (key == NULL) {
            strings_add(arena, skipped, setting->key);
        } else if (setting->value == NULL) {
            strings_add(arena, &deleted, key);
        } else if (current == NULL || strcmp(current, value) != 0) {
            props_set(arena, &changed, key, value);
        }
    }
    return changed.count + deleted.count == 0 ||
           admin_alter_config(client, arena, ADMIN_BROKER, "", changed, deleted);
}
