/* Topics, and the logs of each, are sorted by size once. Only those that were cut get smaller, so
 * the search for the largest ends at the first that was not. */
#include "broker/retention/disk_plan.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/sorted.h"

struct item {
    struct disk_log *log;
    const struct disk_segment *segments;
    uint64_t bytes;
};

/* The logs of one class. */
struct topic {
    struct item *items;
    size_t count;
    uint64_t bytes;
    bool is_cut;
};

struct planner {
    struct buffer topics;
    uint64_t limit_bytes;
    uint64_t bytes;       /* as if no log had to wait, like the next */
    uint64_t plain_bytes; /* of DISK_PLAIN */
    size_t cuts;
    struct disk_plan plan;
};

static int descending(uint64_t a, uint64_t b)
{
    return (a < b) - (a > b);
}

static int topic_order(const struct disk_log *a, const struct disk_log *b)
{
    int order = memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id);
    return order != 0 ? order : (int)a->class - (int)b->class;
}

static int by_topic_and_size(const void *left, const void *right)
{
    const struct item *a = left;
    const struct item *b = right;
    int order = topic_order(a->log, b->log);
    return order != 0 ? order : descending(a->bytes, b->bytes);
}

static int by_size(const void *left, const void *right)
{
    return descending(((const struct topic *)left)->bytes, ((const struct topic *)right)->bytes);
}

/* The largest log that has a segment to give, or null. */
static struct item *largest_log(const struct topic *topic)
{
    struct item *best = NULL;
    for (struct item *at = topic->items; at < topic->items + topic->count; at++) {
        if (at->log->cut == at->log->segment_count) {
            continue;
        }
        best = best == NULL || at->bytes > best->bytes ? at : best;
        if (at->log->cut == 0) {
            break;
        }
    }
    return best;
}

/* A tiered topic with nothing uploaded does not hold up the others, which lose nothing. */
static struct topic *largest_topic(const struct planner *planner, enum disk_class class)
{
    struct topic *all = (void *)planner->topics.data;
    struct topic *best = NULL;
    for (size_t i = 0; i < planner->topics.length / sizeof *all; i++) {
        if (all[i].items->log->class != class ||
            (class == DISK_TIERED && largest_log(&all[i]) == NULL)) {
            continue;
        }
        best = best == NULL || all[i].bytes > best->bytes ? &all[i] : best;
        if (!all[i].is_cut) {
            break;
        }
    }
    return best;
}

/* Plain topics may always take a quarter. Otherwise one growing kept topic would delete all new
 * records before they are read. Within the limit, a cut goes no further than a tenth below it. */
static bool cut_one(struct planner *planner, enum disk_class class)
{
    struct topic *topic = largest_topic(planner, class);
    struct item *item = topic != NULL ? largest_log(topic) : NULL;
    if (item == NULL || (class == DISK_PLAIN && planner->plain_bytes <= planner->limit_bytes / 4)) {
        return false;
    }
    uint64_t bytes = item->segments[item->log->cut].bytes;
    if (planner->bytes <= planner->limit_bytes &&
        planner->bytes - bytes < planner->limit_bytes / 10 * 9) {
        return false;
    }
    item->log->cut++;
    item->bytes -= bytes;
    topic->bytes -= bytes;
    topic->is_cut = true;
    planner->bytes -= bytes;
    planner->plain_bytes -= class == DISK_PLAIN ? bytes : 0;
    planner->plan.left_bytes -= item->log->must_wait ? 0 : bytes;
    planner->plan.cuts += !item->log->must_wait;
    planner->cuts++;
    return true;
}

static void cut_class(struct planner *planner, enum disk_class class)
{
    bool goes_on = planner->bytes > planner->limit_bytes;
    while (goes_on && planner->cuts < DISK_PLAN_MAX_CUTS) {
        goes_on = cut_one(planner, class);
    }
}

static void add_topics(struct planner *planner, struct item *items, size_t count)
{
    sort_items(items, count, sizeof *items, by_topic_and_size);
    for (size_t first = 0, end = 0; first < count; first = end) {
        struct topic topic = {&items[first]};
        for (; end < count && topic_order(items[end].log, items[first].log) == 0; end++) {
            topic.bytes += items[end].bytes;
        }
        topic.count = end - first;
        planner->bytes += topic.bytes;
        planner->plain_bytes += items[first].log->class == DISK_PLAIN ? topic.bytes : 0;
        buffer_append(&planner->topics, &topic, sizeof topic);
    }
}

struct disk_plan disk_plan_make(const struct disk_survey *surveys, int count, int dir,
                                uint64_t limit_bytes)
{
    struct planner planner = {.limit_bytes = limit_bytes};
    struct buffer items = {0};
    for (const struct disk_survey *survey = surveys; survey < surveys + count; survey++) {
        struct disk_log *logs = (void *)survey->logs.data;
        const struct disk_segment *segments = (void *)survey->segments.data;
        for (size_t i = 0; i < survey->logs.length / sizeof *logs; i++) {
            const struct item item = {
                &logs[i], logs[i].segment_count > 0 ? &segments[logs[i].first_segment] : NULL,
                logs[i].bytes};
            buffer_append(&items, &item, logs[i].dir == dir ? sizeof item : 0);
        }
    }
    add_topics(&planner, (void *)items.data, items.length / sizeof(struct item));
    struct topic *topics = (void *)planner.topics.data;
    size_t topic_count = planner.topics.length / sizeof *topics;
    sort_items(topics, topic_count, sizeof *topics, by_size);
    planner.plan.left_bytes = planner.bytes;
    cut_class(&planner, DISK_TIERED);
    cut_class(&planner, DISK_PLAIN);
    sort_items(topics, topic_count, sizeof *topics, by_size);
    for (size_t i = 0; i < topic_count && i < DISK_PLAN_LARGEST; i++) {
        planner.plan.largest[i] =
            (struct disk_topic_size){topics[i].items->log->topic_id, topics[i].bytes};
    }
    buffer_free(&planner.topics);
    buffer_free(&items);
    return planner.plan;
}
