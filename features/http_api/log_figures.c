/* ListOffsets and DescribeLogDirs to each leader. A failure only leaves figures unknown. */
#include "features/http_api/log_figures.h"

#include <assert.h>

#include "client/admin/log_dirs.h"
#include "messages/backups.h"
#include "features/http_api/handlers.h"

/* The partitions that a broker leads; with -1, those that have any leader. */
static struct topic_partitions led_by(struct arena *arena, struct topic_infos topics,
                                      int32_t broker)
{
    struct topic_partitions led = {0};
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            if (partition->leader >= 0 && (broker < 0 || partition->leader == broker)) {
                *ARRAY_PUSH(arena, led) = (struct topic_partition){topic->name, partition->index};
            }
        }
    }
    return led;
}

static void add_sizes(struct exchange *exchange, struct topic_infos topics, int32_t broker,
                      struct partition_offsets *sizes)
{
    struct topic_partitions led = led_by(exchange->arena, topics, broker);
    struct log_dir_infos dirs;
    assert(broker >= 0);
    if (led.count > 0 &&
        admin_describe_logs(exchange->client, exchange->arena, broker, &led, &dirs)) {
        EACH(dir, dirs) {
            EACH(log, dir->logs) {
                if (log->is_future) {
                    continue;
                }
                *ARRAY_PUSH(exchange->arena, *sizes) =
                    (struct partition_offset){log->key, log->size_bytes};
            }
        }
    }
}

/* Only then is DescribeRemoteLogs sent, which lists all remote logs of a broker. */
static bool has_remote_data(struct exchange *exchange, struct topic_partitions led)
{
    struct partition_offsets tiered;
    bool is_found = false;
    if (admin_list_offsets(exchange->client, exchange->arena, led, ADMIN_LATEST_TIERED, &tiered)) {
        EACH(each, tiered) {
            is_found |= each->failure.code == KAFKA_NONE && each->offset >= 0;
        }
    }
    return is_found;
}

static void add_remote_sizes(struct exchange *exchange, int32_t broker,
                             struct partition_offsets *sizes)
{
    struct describe_remote_logs_response response;
    if (client_request(exchange->client, TO_NODE(broker), API_DESCRIBE_REMOTE_LOGS,
                       &describe_remote_logs_request_default, exchange->arena, &response)) {
        EACH_FIELD(log, response.logs) {
            *ARRAY_PUSH(exchange->arena, *sizes) = (struct partition_offset){
                {text_of(exchange->arena, log->topic), log->partition}, log->size_bytes};
        }
    }
}

struct log_figures log_figures_read(struct exchange *exchange, struct topic_infos topics)
{
    struct topic_partitions led = led_by(exchange->arena, topics, -1);
    struct log_figures figures = {0};
    struct cluster_info cluster;
    api_limit_time(exchange, API_DETAILS_MS);
    if (!admin_list_offsets(exchange->client, exchange->arena, led, ADMIN_EARLIEST,
                            &figures.starts) ||
        !admin_list_offsets(exchange->client, exchange->arena, led, ADMIN_LATEST, &figures.ends)) {
        return (struct log_figures){0};
    }
    if (api_may_describe_cluster(exchange) &&
        client_cluster(exchange->client, exchange->arena, &cluster)) {
        EACH(node, cluster.nodes) {
            add_sizes(exchange, topics, node->id, &figures.sizes);
        }
        ARRAY_SORT(figures.sizes, admin_compare_partitions);
        if (has_remote_data(exchange, led)) {
            EACH(node, cluster.nodes) {
                add_remote_sizes(exchange, node->id, &figures.remote_sizes);
            }
            ARRAY_SORT(figures.remote_sizes, admin_compare_partitions);
        }
    }
    return figures;
}

static int64_t number_in(struct partition_offsets offsets, struct topic_partition key)
{
    const struct partition_offset *found = ADMIN_FIND(offsets, key);
    return found != NULL && found->failure.code == KAFKA_NONE ? found->offset : -1;
}

struct log_figure log_figure(const struct log_figures *figures, const char *topic,
                             int32_t partition)
{
    const struct topic_partition key = {topic, partition};
    return (struct log_figure){number_in(figures->starts, key), number_in(figures->ends, key),
                               number_in(figures->sizes, key),
                               number_in(figures->remote_sizes, key)};
}
