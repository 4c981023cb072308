/* The plan for a disk's limit, compared with a slow and literal model on seeded surveys. */
#include <string.h>

#include "broker/retention/disk_plan.h"
#include "tests/unit/runner.h"

enum { SHARDS = 3, TOPICS = 6, MAX_LOGS = 24, MAX_SEGMENTS = 12, SEEDS = 3000 };

struct model_log {
    struct disk_log log;
    int shard;
    size_t index; /* in its survey */
    uint64_t segments[MAX_SEGMENTS];
};

static struct model_log logs[MAX_LOGS];
static int log_count;
static uint64_t random_state;

static uint64_t below(uint64_t end)
{
    random_state = random_state * 6364136223846793005U + 1442695040888963407U;
    return (random_state >> 24) % end;
}

/* The sizes are so large that no two sums are equal. */
static void add_log(struct disk_survey *surveys)
{
    struct model_log *model = &logs[log_count++];
    uint8_t topic = (uint8_t)below(TOPICS);
    *model = (struct model_log){{.topic_id = {{topic}},
                                 .dir = below(8) == 0,
                                 .class = topic < 2 ? topic : DISK_PLAIN,
                                 .bytes = 1 + below(1U << 30)},
                                (int)below(SHARDS)};
    struct disk_survey *survey = &surveys[model->shard];
    model->index = survey->logs.length / sizeof model->log;
    model->log.first_segment = survey->segments.length / sizeof(struct disk_segment);
    model->log.segment_count = model->log.class == DISK_KEPT ? 0 : below(MAX_SEGMENTS);
    for (size_t i = 0; i < model->log.segment_count; i++) {
        const struct disk_segment segment = {1 + below(1U << 30)};
        model->segments[i] = segment.bytes;
        model->log.bytes += segment.bytes;
        buffer_append(&survey->segments, &segment, sizeof segment);
    }
    buffer_append(&survey->logs, &model->log, sizeof model->log);
}

/* Of directory 0; -1 stands for any. */
static uint64_t bytes_of(int topic, int class)
{
    uint64_t bytes = 0;
    for (const struct model_log *at = logs; at < logs + log_count; at++) {
        if (at->log.dir == 0 && (topic < 0 || at->log.topic_id.bytes[0] == topic) &&
            (class < 0 || (int)at->log.class == class)) {
            bytes += at->log.bytes;
        }
    }
    return bytes;
}

static struct model_log *victim(enum disk_class class)
{
    struct model_log *best = NULL;
    int largest = 0;
    for (int topic = 0; topic < TOPICS; topic++) {
        largest = bytes_of(topic, class) > bytes_of(largest, class) ? topic : largest;
    }
    for (struct model_log *at = logs; at < logs + log_count; at++) {
        if (at->log.dir == 0 && at->log.topic_id.bytes[0] == largest && at->log.class == class &&
            at->log.cut < at->log.segment_count &&
            (best == NULL || at->log.bytes > best->log.bytes)) {
            best = at;
        }
    }
    return best;
}

static void cut_model(enum disk_class class, uint64_t limit)
{
    bool is_over = bytes_of(-1, -1) > limit;
    for (struct model_log *at; is_over && (at = victim(class)) != NULL;) {
        uint64_t bytes = bytes_of(-1, -1);
        if ((class == DISK_PLAIN && bytes_of(-1, class) <= limit / 4) ||
            (bytes <= limit && bytes - at->segments[at->log.cut] < limit / 10 * 9)) {
            return;
        }
        at->log.bytes -= at->segments[at->log.cut++];
    }
}

START_TEST(the_plan_follows_the_rule)
{
    int met = 0;
    for (int seed = 0; seed < SEEDS; seed++) {
        struct disk_survey surveys[SHARDS] = {0};
        random_state = (uint64_t)seed;
        log_count = 0;
        for (uint64_t left = below(MAX_LOGS); left > 0; left--) {
            add_log(surveys);
        }
        uint64_t limit = 1 + below(bytes_of(-1, -1) / 4 * 5 + 1);
        const struct disk_plan plan = disk_plan_make(surveys, SHARDS, 0, limit);
        cut_model(DISK_TIERED, limit);
        cut_model(DISK_PLAIN, limit);
        for (const struct model_log *at = logs; at < logs + log_count; at++) {
            const struct disk_log *planned = (void *)surveys[at->shard].logs.data;
            ck_assert_msg(planned[at->index].cut == at->log.cut, "seed %d", seed);
        }
        ck_assert_uint_eq(plan.left_bytes, bytes_of(-1, -1));
        met += plan.cuts > 0 && plan.left_bytes <= limit;
        for (int i = 0; i < SHARDS; i++) {
            buffer_free(&surveys[i].logs);
            buffer_free(&surveys[i].segments);
        }
    }
    ck_assert_int_gt(met, SEEDS / 4);
}
END_TEST

START_TEST(no_smaller_topic_is_cut_for_one_that_must_wait)
{
    struct disk_segment segments[] = {{400}, {400}, {100}};
    struct disk_log two[] = {{.topic_id = {{1}},
                              .class = DISK_PLAIN,
                              .must_wait = true,
                              .bytes = 900,
                              .segment_count = 2},
                             {.topic_id = {{2}},
                              .class = DISK_PLAIN,
                              .bytes = 200,
                              .first_segment = 2,
                              .segment_count = 1}};
    const struct disk_survey survey = {{.data = (void *)two, .length = sizeof two},
                                       {.data = (void *)segments, .length = sizeof segments}};
    const struct disk_plan plan = disk_plan_make(&survey, 1, 0, 800);
    ck_assert_uint_eq(two[1].cut, 0);
    ck_assert_uint_eq(plan.left_bytes, 1100);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("disk_plan");
    TCase *tests = tcase_create("disk_plan");
    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, the_plan_follows_the_rule);
    tcase_add_test(tests, no_smaller_topic_is_cut_for_one_that_must_wait);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
