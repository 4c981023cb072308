/* A dynamic setting of this broker comes before that of all brokers. */
#include "server/quotas.h"

#include <assert.h>
#include <stdio.h>

#include "broker/metadata/cache/metadata_cache.h"
#include "broker/config/value.h"
#include "broker/metadata/cluster_image.h"
#include "broker/net/acceptor.h"
#include "broker/net/connection_quota.h"
#include "broker/net/shard.h"
#include "broker/quota/ledger.h"
#include "io/random.h"

/* The dynamic value for this broker, else the one for all brokers; the null view without either. */
static struct view dynamic_setting(const struct broker *broker, enum config_key key)
{
    const struct cluster_image *cluster = broker->shards[0].metadata->cluster;
    char id[sizeof "-2147483648"];
    assert(cluster != NULL);
    snprintf(id, sizeof id, "%d", broker->node_id);
    struct view own = cluster_image_setting(cluster, view_text(id), key);
    return own.data != NULL ? own : cluster_image_setting(cluster, VIEW_EMPTY, key);
}

void quotas_update_connections(struct broker *broker)
{
    int64_t rate = -1;
    if (!config_number_parse(dynamic_setting(broker, CONFIG_MAX_CONNECTION_CREATION_RATE), &rate) ||
        rate < 0 || rate > INT32_MAX) {
        rate = config_int(broker->config, CONFIG_MAX_CONNECTION_CREATION_RATE);
    }
    pthread_mutex_lock(&broker->connection_register->lock);
    connection_quota_update(broker->connection_quota, (uint32_t)rate,
                            dynamic_setting(broker, CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES));
    pthread_mutex_unlock(&broker->connection_register->lock);
    connection_quota_set_address_rates(broker->connection_quota,
                                       broker->shards[0].metadata->cluster->security.quotas);
}

struct quota_ledger *quotas_new_ledger(const struct config *config)
{
    const struct quota_window window = {
        (uint32_t)config_int(config, CONFIG_QUOTA_WINDOW_NUM),
        (uint64_t)config_int(config, CONFIG_QUOTA_WINDOW_SIZE_SECONDS) * 1000};
    const struct quota_window mutation_window = {
        (uint32_t)config_int(config, CONFIG_CONTROLLER_QUOTA_WINDOW_NUM),
        (uint64_t)config_int(config, CONFIG_CONTROLLER_QUOTA_WINDOW_SIZE_SECONDS) * 1000};
    return quota_ledger_new(window, mutation_window, random_below(UINT64_MAX));
}
