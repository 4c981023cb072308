/* Topics and their partitions. */
#include "client/admin/topics.h"

#include <assert.h>
#include <string.h>

#include "client/admin/change_losses.h"
#include "client/admin/configs.h"
#include "client/admin/guards.h"
#include "client/admin/offsets.h"
#include "client/admin/health.h"
#include "client/admin/steering/topic_use.h"
#include "client/admin/usage/topic_usage.h"
#include "features/http_api/handlers.h"
#include "features/http_api/log_figures.h"
#include "client/util/text.h"
#include "features/registry/registry.h"

static json_t *summary_of(const struct exchange *exchange, const struct topic_info *topic)
{
    struct partition_counts counts = {0};
    partition_counts_add(&counts, topic);
    return json_pack("{sosbsisisisi}", "name", json_of_string(topic->name), "internal",
                     api_is_internal(exchange, topic->name), "partition_count", counts.all,
                     "replication_factor",
                     counts.all > 0 ? topic->partitions.items->replicas.count : 0,
                     "under_replicated", counts.under_replicated, "offline", counts.offline);
}

static void add_remote_size(json_t *item, int64_t bytes)
{
    if (bytes > 0) {
        json_object_set_new(item, "remote_size_bytes", json_integer(bytes));
    }
}

static void add_totals(json_t *item, const struct topic_info *topic, const struct log_figures *all)
{
    int64_t records = 0;
    int64_t bytes = 0;
    int64_t remote_bytes = 0;
    EACH(partition, topic->partitions) {
        struct log_figure log = log_figure(all, topic->name, partition->index);
        records = records >= 0 && log.start >= 0 && log.end >= log.start
                      ? records + log.end - log.start
                      : -1;
        bytes = bytes >= 0 && log.size_bytes >= 0 ? bytes + log.size_bytes : -1;
        remote_bytes += log.remote_size_bytes > 0 ? log.remote_size_bytes : 0;
    }
    json_object_set_new(item, "records", json_of_number(records));
    json_object_set_new(item, "size_bytes", json_of_number(bytes));
    add_remote_size(item, remote_bytes);
}

static void add_marks(json_t *item, struct topic_uses uses, const char *name)
{
    const struct topic_use *use = ARRAY_FIND(uses, name);
    if (use != NULL && use->marks != 0) {
        json_object_set_new(item, "marks", topic_marks_json(use));
    }
}

/* Leaves out the topics whose configs the caller may not see, so that no denial is audited. */
static struct resource_configs read_configs(struct exchange *exchange, struct strings names)
{
    struct strings allowed = {0};
    struct resource_configs configs;
    EACH(name, names) {
        if (exchange->call->authorize(exchange->call, NULL, ACL_DESCRIBE_CONFIGS, ACL_TOPIC,
                                      view_text(*name))) {
            strings_add(exchange->arena, &allowed, *name);
        }
    }
    bool is_read = admin_describe_configs(exchange->client, exchange->arena, ADMIN_TOPIC, allowed,
                                          false, &configs);
    return is_read ? configs : (struct resource_configs){0};
}

static json_t *limit_of(const struct resource_config *config, const char *key)
{
    const char *text = admin_config_value(config, key);
    int64_t limit;
    return text != NULL && text_to_int64(text, 0, INT64_MAX, &limit) ? json_integer(limit)
                                                                     : json_null();
}

static void add_retention(json_t *item, struct resource_configs configs, const char *name)
{
    const struct resource_config *config = ARRAY_FIND(configs, name);
    const char *policy = config != NULL ? admin_config_value(config, "cleanup.policy") : NULL;
    if (policy != NULL) {
        json_object_set_new(item, "retention",
                            json_pack("{sososo}", "cleanup_policy", json_of_string(policy), "ms",
                                      limit_of(config, "retention.ms"), "bytes",
                                      limit_of(config, "retention.bytes")));
    }
}

enum topic_order { BY_NAME, BY_SIZE, BY_BYTES_IN, BY_BYTES_OUT };

/* `sizes` and `rates` are null if the order does not need them, or the caller may not see them. */
static struct ranked *rank_topics(const struct page *page, struct topic_infos topics,
                                  enum topic_order order, const int64_t *sizes,
                                  const struct topic_rate *rates)
{
    struct ranked *ranks = ARRAY_NEW(page->exchange->arena, topics.count, struct ranked);
    assert(sizes == NULL || order == BY_SIZE);
    for (int32_t i = 0; i < topics.count; i++) {
        const char *name = topics.items[i].name;
        int64_t figure = sizes != NULL          ? sizes[i]
                         : rates == NULL        ? -1
                         : order == BY_BYTES_IN ? rates[i].bytes_in
                                                : rates[i].bytes_out;
        ranks[i] = (struct ranked){order == BY_NAME ? name : page_rank(page, figure, name), i};
    }
    array_sort(ranks, topics.count, sizeof *ranks, array_compare_names);
    return ranks;
}

/* `listed` has the index of the topic of each of the page's items. */
static void add_details(const struct page *page, struct topic_infos topics, struct ints listed,
                        const struct topic_rate *rates)
{
    struct topic_infos by_name = {0};
    struct strings names = {0};
    assert(json_array_size(page->items) == (size_t)listed.count);
    EACH(index, listed) {
        *ARRAY_PUSH(page->exchange->arena, by_name) = topics.items[*index];
        strings_add(page->exchange->arena, &names, topics.items[*index].name);
    }
    ARRAY_SORT(by_name, array_compare_names);
    struct topic_uses uses =
        admin_topic_marks(page->exchange->client, page->exchange->arena, names);
    struct log_figures figures = log_figures_read(page->exchange, by_name);
    struct resource_configs configs = read_configs(page->exchange, names);
    EACH(index, listed) {
        json_t *item = json_array_get(page->items, (size_t)(index - listed.items));
        struct topic_rate rate = rates != NULL ? rates[*index] : (struct topic_rate){-1, -1};
        add_totals(item, &topics.items[*index], &figures);
        add_marks(item, uses, topics.items[*index].name);
        add_retention(item, configs, topics.items[*index].name);
        json_object_set_new(item, "bytes_in", json_of_number(rate.bytes_in));
        json_object_set_new(item, "bytes_out", json_of_number(rate.bytes_out));
    }
}

json_t *api_list_topics(struct exchange *exchange)
{
    static const char *const orders[] = {"name", "size", "bytes_in", "bytes_out", NULL};
    struct page page = api_page(exchange);
    bool has_details = api_page_details(exchange, &page);
    bool has_internal = api_query_flag(exchange, "internal");
    enum topic_order order =
        api_choice(exchange, "sort", api_query(exchange, "sort"), orders, BY_NAME);
    struct topic_infos all;
    struct ints listed = {0};
    if (!api_ready(exchange) ||
        !client_fetch_topics(exchange->client, NULL, exchange->arena, &all)) {
        return NULL;
    }
    struct topic_infos topics = {all.items};
    EACH(topic, all) {
        if ((has_internal || !api_is_internal(exchange, topic->name)) &&
            page_matches(&page, topic->name)) {
            topics.items[topics.count++] = *topic;
        }
    }
    bool has_figures = (has_details || order != BY_NAME) && api_may_describe_cluster(exchange);
    const int64_t *sizes = has_figures && order == BY_SIZE
                               ? admin_topic_sizes(exchange->client, exchange->arena, topics)
                               : NULL;
    const struct topic_rate *rates =
        has_figures && (has_details || order != BY_SIZE)
            ? admin_topic_rates(exchange->client, exchange->arena, topics)
            : NULL;
    const struct ranked *ranks = rank_topics(&page, topics, order, sizes, rates);
    EACH_OF(rank, ranks, topics.count) {
        if (page_takes_key(&page, rank->key)) {
            page_add(&page, summary_of(exchange, &topics.items[rank->index]));
            ints_add(exchange->arena, &listed, rank->index);
        }
    }
    if (has_details) {
        add_details(&page, topics, listed, rates);
    }
    return page_finish(&page);
}

bool api_is_internal(const struct exchange *exchange, const char *topic)
{
    return guards_is_internal((struct internal_topics){registry_topic(exchange->call->service)},
                              topic);
}

json_t *api_create_topic(struct exchange *exchange)
{
    json_t *body = exchange->body;
    struct new_topic topic = {api_text(exchange, body, "name", true)};
    topic.partitions = (int32_t)api_number(exchange, body, "partitions", 1, INT32_MAX, -1);
    topic.replication_factor =
        (int16_t)api_number(exchange, body, "replication_factor", 1, INT16_MAX, -1);
    topic.configs =
        api_settings(exchange, api_member(exchange, body, "configs", JSON_OBJECT, false), NULL);
    if (!api_ready(exchange) ||
        !guarded_create(exchange->client, exchange->arena, &topic, CONSENT_NONE)) {
        return NULL;
    }
    exchange->call->status = HTTP_CREATED;
    return api_note_ignored(exchange, ADMIN_TOPIC, topic.configs,
                            json_pack("{so}", "name", json_of_string(topic.name)));
}

const struct topic_info *api_topic(struct exchange *exchange)
{
    return api_topic_named(exchange, exchange->name);
}

const struct topic_info *api_topic_named(struct exchange *exchange, const char *name)
{
    struct topic_infos topics;
    if (!client_fetch_topics(exchange->client, &(struct strings){&name, 1}, exchange->arena,
                             &topics)) {
        return NULL;
    }
    int code = topics.count == 1 ? topics.items->error_code : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    if (code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        api_fail(exchange, code, "Topic %s does not exist.", name);
        return NULL;
    }
    return client_check(exchange->client, code, VIEW_NULL) ? topics.items : NULL;
}

bool api_topic_partitions(struct exchange *exchange, const char *list,
                          struct topic_partitions *partitions)
{
    struct ints indexes = {0};
    if (list != NULL &&
        (!text_to_ints(exchange->arena, list, ',', &indexes) || indexes.count == 0)) {
        api_complain(exchange, "\"partition\" must be a list of numbers, such as 0,3.");
    }
    const struct topic_info *topic = api_ready(exchange) ? api_topic(exchange) : NULL;
    if (topic == NULL) {
        return false;
    }
    *partitions = (struct topic_partitions){0};
    for (int32_t i = 0; i < (list != NULL ? indexes.count : topic->partitions.count); i++) {
        int32_t index = list != NULL ? indexes.items[i] : topic->partitions.items[i].index;
        if (client_find_partition(topic, index) == NULL) {
            api_fail(exchange, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "Topic %s has no partition %d.",
                     topic->name, index);
            return false;
        }
        *ARRAY_PUSH(exchange->arena, *partitions) = (struct topic_partition){topic->name, index};
    }
    admin_sort_unique(partitions);
    return true;
}

json_t *api_get_topic(struct exchange *exchange)
{
    const struct topic_info *found = api_ready(exchange) ? api_topic(exchange) : NULL;
    if (found == NULL || !api_hold(exchange, (size_t)found->partitions.count * API_ITEM_BYTES)) {
        return NULL;
    }
    struct topic_info topic = *found;
    struct topic_uses uses =
        admin_topic_marks(exchange->client, exchange->arena, (struct strings){&topic.name, 1});
    struct log_figures figures = log_figures_read(exchange, (struct topic_infos){&topic, 1});
    json_t *partitions = json_array();
    EACH(partition, topic.partitions) {
        struct log_figure log = log_figure(&figures, topic.name, partition->index);
        json_array_append_new(
            partitions,
            json_pack("{sisosososososo}", "partition", partition->index, "leader",
                      json_of_number(partition->leader), "replicas",
                      json_of_ints(partition->replicas), "isr", json_of_ints(partition->isr),
                      "start_offset", json_of_number(log.start), "end_offset",
                      json_of_number(log.end), "size_bytes", json_of_number(log.size_bytes)));
        add_remote_size(json_array_get(partitions, json_array_size(partitions) - 1),
                        log.remote_size_bytes);
    }
    json_t *out = summary_of(exchange, &topic);
    add_totals(out, &topic, &figures);
    add_marks(out, uses, topic.name);
    add_retention(out, read_configs(exchange, (struct strings){&topic.name, 1}), topic.name);
    json_object_set_new(out, "id", json_string(text_uuid(exchange->arena, topic.id)));
    json_object_set_new(out, "partitions", partitions);
    return out;
}

json_t *api_delete_topic(struct exchange *exchange)
{
    return api_ready(exchange) &&
                   guarded_delete(exchange->client, exchange->arena, exchange->name, CONSENT_NONE)
               ? json_object()
               : NULL;
}

json_t *api_add_partitions(struct exchange *exchange)
{
    int32_t total = (int32_t)api_number(exchange, exchange->body, "total", 1, INT32_MAX, -1);
    if (total < 0) {
        api_complain(exchange, "\"total\" is missing.");
    }
    const struct planned_change change = {ADMIN_TOPIC, exchange->name, .partition_count = total};
    const struct loss_consent consent = api_read_consent(exchange);
    json_t *result = NULL;
    if (!api_ready(exchange) || !api_accept_change(exchange, &change, consent, &result)) {
        return result;
    }
    return admin_create_partitions(exchange->client, exchange->arena, exchange->name, total)
               ? json_object()
               : NULL;
}

json_t *api_truncate_topic(struct exchange *exchange)
{
    int64_t before = api_query_number(exchange, "before", -1, INT64_MAX, INT64_MIN);
    struct topic_partitions partitions;
    struct partition_offsets offsets = {0};
    if (before == INT64_MIN) {
        api_complain(exchange, "\"before\" is missing: an offset, or -1 for all records.");
    }
    /* An internal topic is rejected as such, also before it exists. */
    const char *list = api_query(exchange, "partition");
    if (!api_ready(exchange) ||
        !guards_check(exchange->client, exchange->arena, exchange->name, GUARDED_TRUNCATION,
                      CONSENT_NONE) ||
        !api_topic_partitions(exchange, list, &partitions)) {
        return NULL;
    }
    EACH(key, partitions) {
        *ARRAY_PUSH(exchange->arena, offsets) = (struct partition_offset){*key, before};
    }
    if (!guarded_truncate(exchange->client, exchange->arena, exchange->name, offsets,
                          CONSENT_NONE)) {
        return NULL;
    }
    json_t *items = json_array();
    assert(offsets.count == partitions.count);
    EACH(offset, offsets) {
        json_array_append_new(items, json_pack("{sisI}", "partition", offset->key.partition,
                                               "start_offset", (json_int_t)offset->offset));
    }
    return json_pack("{so}", "items", items);
}
