/* DescribeLogDirs and DescribeLoad, summed by topic. */
#include "client/admin/usage/topic_usage.h"

#include <assert.h>

#include "client/admin/extensions.h"
#include "client/admin/log_dirs.h"
#include "io/clock.h"

static void add_to(int64_t *sum, int64_t amount)
{
    if (*sum < 0 || amount < 0 || __builtin_add_overflow(*sum, amount, sum)) {
        *sum = -1;
    }
}

static int64_t size_in(struct log_dir_infos dirs, struct topic_partition key)
{
    EACH(dir, dirs) {
        const struct replica_log *log = ADMIN_FIND(dir->logs, key);
        if (log != NULL && !log->is_future) {
            return log->size_bytes;
        }
    }
    return -1;
}

static struct ints leaders_of(struct arena *arena, struct topic_infos topics)
{
    struct ints leaders = {0};
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            if (!ints_contain(leaders, partition->leader)) {
                ints_add(arena, &leaders, partition->leader);
            }
        }
    }
    return leaders;
}

/* No directories if the broker does not describe them in its share of the time. */
static struct log_dir_infos dirs_of(struct client *client, struct arena *arena, int32_t broker)
{
    struct client_config *settings = client_settings(client);
    const struct client_config saved = *settings;
    struct log_dir_infos dirs = {0};
    assert(broker >= 0);
    settings->api_timeout_ms = ADMIN_BROKER_WAIT_MS;
    settings->is_quiet = true;
    bool is_known = admin_describe_log_dirs(client, arena, broker, &dirs);
    *settings = saved;
    return is_known ? dirs : (struct log_dir_infos){0};
}

int64_t *admin_topic_sizes(struct client *client, struct arena *arena, struct topic_infos topics)
{
    int64_t *sizes = ARRAY_NEW(arena, topics.count, int64_t);
    uint64_t end_ms = clock_monotonic_ms() + ADMIN_BROKERS_WAIT_MS;
    struct ints leaders = leaders_of(arena, topics);
    EACH(leader, leaders) {
        struct arena scratch;
        array_arena_init(&scratch);
        struct log_dir_infos dirs = *leader >= 0 && clock_monotonic_ms() < end_ms
                                        ? dirs_of(client, &scratch, *leader)
                                        : (struct log_dir_infos){0};
        EACH(topic, topics) {
            EACH(partition, topic->partitions) {
                if (partition->leader == *leader) {
                    add_to(&sizes[topic - topics.items],
                           size_in(dirs, (struct topic_partition){topic->name, partition->index}));
                }
            }
        }
        arena_free(&scratch);
    }
    return sizes;
}

struct topic_rate *admin_topic_rates(struct client *client, struct arena *arena,
                                     struct topic_infos topics)
{
    const struct describe_load_request request = {.include_topics = true};
    struct topic_rate *rates = ARRAY_NEW(arena, topics.count, struct topic_rate);
    struct broker_loads loads = {0};
    struct ints reporting = {0};
    if (topics.count > 0 && !admin_describe_load_with(client, arena, &request, &loads)) {
        loads.count = 0;
    }
    EACH(load, loads) {
        assert(load->figures.error_code == KAFKA_NONE);
        if (load->figures.has_sections) {
            ints_add(arena, &reporting, load->id);
        }
        EACH_FIELD(traffic, load->figures.topics) {
            const struct topic_info *topic = ARRAY_FIND(topics, text_of(arena, traffic->name));
            if (topic != NULL) {
                add_to(&rates[topic - topics.items].bytes_in, traffic->bytes_in);
                add_to(&rates[topic - topics.items].bytes_out, traffic->bytes_out);
            }
        }
    }
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            if (!ints_contain(reporting, partition->leader)) {
                rates[topic - topics.items] = (struct topic_rate){-1, -1};
            }
        }
    }
    return rates;
}
