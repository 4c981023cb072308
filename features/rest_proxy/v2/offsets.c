/* The committed offsets and the positions of a consumer instance. */
#include "client/admin/offsets.h"

#include "client/records/membership.h"
#include "features/rest_proxy/json.h"
#include "features/rest_proxy/routes.h"
#include "features/rest_proxy/v2/consumers.h"

#define OFFSET_MEMBERS "topic, partition, offset, metadata"

/* The items are in the request's arena, so a failure leaks nothing. */
static struct assigned *add(struct rest_exchange *exchange, struct assignment *list,
                            struct topic_partition key, int64_t position)
{
    struct assigned *added = ARRAY_PUSH(exchange->arena, *list);
    *added = (struct assigned){key.topic, key.partition, .position = position, .committed = -1};
    return added;
}

/* A client may list every record that it has read, so the highest offset of a partition counts. */
static struct assignment read_commits(struct rest_exchange *exchange, struct vector items)
{
    struct task *task = exchange->task;
    struct assignment all = {0};
    struct assignment highest = {0};
    EACH_IN(const struct doc, item, items) {
        struct topic_partition key = v2_partition_of(exchange, item, OFFSET_MEMBERS);
        rest_text(task, item, "offset", true); /* it may be -1 */
        struct assigned *added =
            add(exchange, &all, key, rest_number(task, item, "offset", INT64_MAX - 1, false) + 1);
        added->metadata = rest_text(task, item, "metadata", false);
        add(exchange, &highest, key, -1);
    }
    assignment_sort(&highest);
    EACH(given, all) {
        struct assigned *kept =
            assignment_find(&highest, view_text(given->topic), given->partition);
        *kept = given->position >= kept->position ? *given : *kept;
    }
    return highest;
}

void v2_commit(struct rest_exchange *exchange)
{
    const struct doc *body = rest_body(exchange, "offsets");
    struct assignment offsets =
        read_commits(exchange, rest_items(exchange->task, body, "offsets", false));
    struct rest_instance *instance = rest_instance_take(exchange, true);
    struct membership *membership = consumer_membership(instance->consumer);
    if (doc_get_present(exchange->task, body, "offsets") == NULL) {
        EACH(assigned, consumer_fetcher(instance->consumer)->assignment) {
            add(exchange, &offsets, (struct topic_partition){assigned->topic, assigned->partition},
                assigned->position);
        }
    } else if (!membership->is_manual && membership->generation < 0) {
        rest_check(exchange, rest_instance_activate(exchange));
    }
    struct retry retry = client_retry_start(exchange->client);
    while (!membership_commit(membership, &offsets, retry.deadline)) {
        if (membership_is_rebalancing(membership)) {
            task_fail(exchange->task, REST_ILLEGAL_STATE, "The offsets were not committed: %s.",
                      membership->is_manual
                          ? "the group has members, and this instance is none of them"
                          : "the group has rebalanced");
        }
        rest_check(exchange,
                   client_failure(exchange->client).code != KAFKA_UNKNOWN_TOPIC_OR_PARTITION &&
                       client_backoff(exchange->client, &retry));
    }
    instance->awaits_commit = false;
    EACH(assigned, consumer_fetcher(instance->consumer)->assignment) {
        const struct assigned *sent =
            assignment_find(&offsets, view_text(assigned->topic), assigned->partition);
        assigned->committed = sent != NULL ? sent->committed : assigned->committed;
    }
    rest_put(exchange, "[]");
}

void v2_committed(struct rest_exchange *exchange)
{
    struct topic_partitions partitions = v2_partitions_of_body(exchange);
    struct membership *membership =
        consumer_membership(rest_instance_take(exchange, true)->consumer);
    struct retry retry = client_retry_start(exchange->client);
    struct assignment offsets;
    bool is_done;
    assignment_init(&offsets);
    offsets.keeps_metadata = true;
    EACH(key, partitions) {
        assignment_add(&offsets, view_text(key->topic), key->partition);
    }
    assignment_sort(&offsets);
    do {
        is_done = membership_fetch_offsets(membership, &offsets, retry.deadline);
    } while (!is_done && client_backoff(exchange->client, &retry));
    rest_put(exchange, "{'offsets':[");
    EACH(found, offsets) {
        if (found->committed >= 0) {
            rest_put(exchange, ",{'topic':%s,'partition':%d,'offset':%" PRId64 ",'metadata':%s}",
                     found->topic, found->partition, found->committed, found->metadata);
        }
    }
    rest_put(exchange, "]}");
    arena_free(&offsets.arena);
    rest_check(exchange, is_done);
}

/* Seeks --------------------------------------------------------------------------------------- */

/* With auto.offset.reset=none, a seek is the remedy for a missing offset. */
static struct fetcher *prepare_seek(struct rest_exchange *exchange)
{
    struct rest_instance *instance = rest_instance_take(exchange, true);
    rest_check(exchange, rest_instance_activate(exchange) ||
                             client_failure(exchange->client).code == KAFKA_OFFSET_OUT_OF_RANGE);
    return consumer_fetcher(instance->consumer);
}

static struct assigned *find_assigned(struct rest_exchange *exchange, struct topic_partition key)
{
    struct assigned *assigned =
        assignment_find(&consumer_fetcher(exchange->instance->consumer)->assignment,
                        view_text(key.topic), key.partition);
    if (assigned == NULL) {
        task_fail(exchange->task, REST_ILLEGAL_STATE, "%s-%d is not assigned to this instance.",
                  key.topic, key.partition);
    }
    return assigned;
}

static struct partition_offsets list_offsets(struct rest_exchange *exchange,
                                             struct topic_partitions partitions, int64_t timestamp)
{
    struct partition_offsets offsets = {0};
    EACH(key, partitions) {
        find_assigned(exchange, *key);
    }
    rest_hold(exchange, 0);
    rest_check(exchange, timestamp == ADMIN_LATEST && exchange->instance->settings.reads_committed
                             ? admin_list_stable_offsets(exchange->client, exchange->arena,
                                                         partitions, &offsets)
                             : admin_list_offsets(exchange->client, exchange->arena, partitions,
                                                  timestamp, &offsets));
    rest_check(exchange, admin_check_offsets(exchange->client, offsets));
    return offsets;
}

/* All partitions are known to be assigned, so a seek is whole or has no effect. */
static void move(struct rest_exchange *exchange, struct fetcher *fetcher,
                 struct partition_offsets offsets)
{
    fetcher_restart(fetcher);
    EACH(target, offsets) {
        find_assigned(exchange, target->key)->position = target->offset;
    }
}

static int64_t offset_at_time(struct rest_exchange *exchange, struct topic_partition key,
                              int64_t timestamp)
{
    /* The end comes first, so that a record that arrives in between is not skipped. */
    struct partition_offsets ends =
        list_offsets(exchange, (struct topic_partitions){&key, 1}, ADMIN_LATEST);
    struct partition_offsets found =
        list_offsets(exchange, (struct topic_partitions){&key, 1}, timestamp);
    return found.items->offset >= 0 ? found.items->offset : ends.items->offset;
}

void v2_seek(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    const struct doc *body = rest_body(exchange, "offsets, timestamps");
    struct vector times = rest_items(task, body, "timestamps", false);
    struct vector exact = rest_items(task, body, "offsets", times.count == 0);
    struct fetcher *fetcher = prepare_seek(exchange);
    struct partition_offsets offsets = {0};
    EACH_IN(const struct doc, item, exact) {
        struct partition_offset *target = ARRAY_PUSH(exchange->arena, offsets);
        target->key = v2_partition_of(exchange, item, OFFSET_MEMBERS);
        target->offset = rest_number(task, item, "offset", INT64_MAX - 1, true);
        find_assigned(exchange, target->key);
    }
    EACH_IN(const struct doc, item, times) {
        struct partition_offset *target = ARRAY_PUSH(exchange->arena, offsets);
        target->key = v2_partition_of(exchange, item, "topic, partition, timestamp, metadata");
        target->offset = offset_at_time(exchange, target->key, rest_timestamp(task, item, true));
    }
    move(exchange, fetcher, offsets);
}

/* As with the Java consumer, an empty list stands for all assigned partitions. */
static void seek_to(struct rest_exchange *exchange, int64_t timestamp)
{
    struct topic_partitions partitions = v2_partitions_of_body(exchange);
    struct fetcher *fetcher = prepare_seek(exchange);
    if (partitions.count == 0) {
        EACH(assigned, fetcher->assignment) {
            *ARRAY_PUSH(exchange->arena, partitions) =
                (struct topic_partition){assigned->topic, assigned->partition};
        }
    }
    if (partitions.count > 0) {
        move(exchange, fetcher, list_offsets(exchange, partitions, timestamp));
    }
}

void v2_seek_to_beginning(struct rest_exchange *exchange)
{
    seek_to(exchange, ADMIN_EARLIEST);
}

void v2_seek_to_end(struct rest_exchange *exchange)
{
    seek_to(exchange, ADMIN_LATEST);
}
