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
    {"max_compaction_lag_ms", "log.cleaner.max.compaction.lag.ms"},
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
    "*@(memory|metrics|usage|_timeout|_cache|_chunk_)*)";

/* A name with one of these words decides who gets in, or how long records stay, */
static const char decisive[] = "*@(auth|sasl|oidc|tls|principal|user|acl|rbac|retention|delet|"
                               "cleanup|compaction_lag|max_overrides|timestamps_in_future)*";

/* unless it is listed here. These tune Redpanda, or apply only to tiered storage. */
static const char harmless[] =
    "?(initial_)retention_local_target_@(bytes|ms)_default "
    "retention_local_@(strict|strict_override|trim_interval|trim_overage_coeff) "
    "retention_local_target_capacity_@(bytes|percent) "
    "?(initial.)retention.local.target.@(bytes|ms) "
    "transaction_coordinator_@(cleanup_policy|delete_retention_ms) "
    "rps_limit_acls_and_users_operations "
    "controller_log_accummulation_rps_capacity_acls_and_users_operations";

/* These belong to a feature that is off, or whose own property is checked. */
static const char dependent[] =
    "require_client_auth tls_enable_renegotiation kafka_mtls_principal_mapping_rules "
    "sasl_kerberos_@(config|keytab|principal|principal_mapping) "
    "oidc_@(discovery_url|token_audience|clock_skew_tolerance|keys_refresh_interval) "
    "audit_excluded_principals iceberg_delete cloud_storage_disable_tls "
    "cloud_storage_max_segments_pending_deletion_per_partition "
    "cloud_storage_recovery_temporary_retention_bytes_default group_offset_retention_check_ms "
    "legacy_group_offset_retention_enabled unsafe_enable_consumer_offsets_delete_retention";

static bool matches(const char *pattern, const char *text)
{
    enum { MAX_BYTES = 256 }; /* bounds the backtracking */
    return strlen(text) <= MAX_BYTES && fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

/* Blanks separate the patterns. */
static bool matches_any(struct arena *arena, const char *patterns, const char *text)
{
    struct strings items = text_split(arena, patterns, ' ');
    bool found = false;
    EACH(pattern, items) {
        found |= matches(*pattern, text);
    }
    return found;
}

static bool is_given(struct arena *arena, struct prop setting)
{
    return matches(given, text_format(arena, "%s=%s", setting.key, setting.value));
}

bool redpanda_is_needless(struct arena *arena, struct prop setting)
{
    return is_given(arena, setting) || matches_any(arena, harmless, setting.key) ||
           (matches(tuning, setting.key) && !matches(safeguards, setting.key) &&
            !redpanda_is_decisive(setting.key));
}

bool redpanda_is_decisive(const char *property)
{
    return matches(decisive, property);
}

bool redpanda_is_unmet(struct arena *arena, struct prop setting)
{
    const char *dot = strrchr(setting.key, '.');
    const char *name = dot != NULL ? dot + 1 : setting.key;
    name = text_format(arena, "%.*s", (int)strcspn(name, "["), name);
    const char *value = redpanda_value_of(name, setting.value);
    return redpanda_is_decisive(name) && !is_given(arena, setting) &&
           !matches("?(false|disabled)", value) && !matches_any(arena, harmless, name) &&
           !matches_any(arena, dependent, name);
}

bool redpanda_is_cluster_property(const char *property)
{
    if (redpanda_key_of(property) != NULL) {
        return !text_is_listed("cluster_id, data_directory, node_id, rack", property);
    }
    return text_is_listed("admin_api_require_auth, enable_sasl, http_authentication, superusers, "
                          "kafka_enable_authorization, oidc_principal_mapping, sasl_mechanisms",
                          property);
}

const char *redpanda_value_of(const char *property, const char *text)
{
    if (!matches("?(null|~)", text)) {
        return text;
    }
    if (strcmp(property, "tombstone_retention_ms") == 0) {
        return "3153600000000"; /* 100 years; the key has no value for "forever" */
    }
    return matches("@(@(log|delete)_retention_ms|retention_bytes|group_offset_retention_sec)",
                   property)
               ? "-1"
               : "";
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
                             bool may_change, struct strings *skipped)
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
                               "while it runs. See docs/reference/image.md#redpandas-image.",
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
    if (changed.count + deleted.count > 0 && !may_change) {
        return failure_set(client_last_failure(client), KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                           "A change of a property needs a login, as with rpk -X user=NAME -X "
                           "pass=PASSWORD.");
    }
    return changed.count + deleted.count == 0 ||
           admin_alter_config(client, arena, ADMIN_BROKER, "", changed, deleted);
}
