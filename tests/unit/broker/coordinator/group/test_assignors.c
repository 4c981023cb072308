/* Properties of the uniform, range and simple assignors, over seeded sequences of group sizes. */
#include <stdlib.h>

#include "broker/coordinator/group/modern/assignors.h"
#include "broker/coordinator/group/share/share.h"
#include "tests/unit/runner.h"

enum { MEMBERS = 12, TOPICS = 4, SEEDS = 200, ROUNDS = 8 };

struct scene {
    unsigned seed;
    struct modern_member members[MEMBERS];
    struct modern_member *pointers[MEMBERS];
    struct assignor_topic topics[TOPICS];
    int32_t subscribers[TOPICS][MEMBERS];
    int32_t count;
    size_t total; /* partitions */
    size_t kept;  /* by their members in the last round */
};

static int32_t below(struct scene *scene, int32_t bound)
{
    scene->seed = scene->seed * 1103515245 + 12345;
    return (int32_t)((scene->seed >> 16) % (unsigned)bound);
}

static void start(struct scene *scene, int seed)
{
    *scene = (struct scene){.seed = (unsigned)seed};
    for (int32_t t = 0; t < TOPICS; t++) {
        scene->topics[t] = (struct assignor_topic){
            {{(uint8_t)(t + 1)}}, 1 + below(scene, 15), scene->subscribers[t]};
        scene->total += (size_t)scene->topics[t].partition_count;
    }
}

static void resize(struct scene *scene, int32_t count, bool is_mixed)
{
    scene->count = count;
    for (int32_t m = count; m < MEMBERS; m++) {
        assigned_free(&scene->members[m].target);
    }
    for (int32_t t = 0; t < TOPICS; t++) {
        scene->topics[t].subscriber_count = 0;
        for (int32_t m = 0; m < count; m++) {
            if (!is_mixed || m == t % count || below(scene, 2) == 0) {
                scene->subscribers[t][scene->topics[t].subscriber_count++] = m;
            }
        }
    }
}

static void assign(struct scene *scene, void (*assignor)(struct assignor_input *input))
{
    struct assignment targets[MEMBERS] = {0};
    struct assignor_input input = {.members = scene->pointers,
                                   .member_count = scene->count,
                                   .topics = scene->topics,
                                   .topic_count = TOPICS,
                                   .targets = targets};
    arena_init_unbounded(&input.arena);
    for (int32_t m = 0; m < MEMBERS; m++) {
        scene->pointers[m] = &scene->members[m];
    }
    assignor(&input);
    scene->kept = 0;
    for (int32_t m = 0; m < scene->count; m++) {
        assigned_sort(&targets[m]);
        for (size_t i = 0; i < targets[m].count; i++) {
            const struct assigned *item = &targets[m].items[i];
            ck_assert(assignor_subscribes(assignor_topic(&input, item->topic), m));
            scene->kept +=
                assigned_find(&scene->members[m].target, item->topic, item->partition) != NULL;
        }
        assigned_move(&scene->members[m].target, &targets[m]);
    }
    arena_free(&input.arena);
}

/* How many members have the partition, and the last of them. */
static int32_t owners(const struct scene *scene, int32_t t, int32_t p, int32_t *owner)
{
    int32_t count = 0;
    for (int32_t m = 0; m < scene->count; m++) {
        if (assigned_find(&scene->members[m].target, scene->topics[t].id, p) != NULL) {
            *owner = m;
            count++;
        }
    }
    return count;
}

/* The most partitions that an even assignment can leave where they are. */
static size_t most_kept(const struct scene *scene)
{
    size_t each = scene->total / (size_t)scene->count;
    size_t extra = scene->total % (size_t)scene->count;
    size_t kept = 0;
    for (int32_t m = 0; m < scene->count; m++) {
        size_t has = scene->members[m].target.count;
        bool takes_extra = has > each && extra > 0;
        kept += (has < each ? has : each) + takes_extra;
        extra -= takes_extra;
    }
    return kept;
}

START_TEST(uniform_is_balanced_and_moves_the_fewest_partitions)
{
    for (int seed = 0; seed < SEEDS; seed++) {
        struct scene scene;
        bool is_mixed = seed % 2 == 1;
        start(&scene, seed);
        for (int round = 0; round < ROUNDS; round++) {
            resize(&scene, 1 + below(&scene, MEMBERS), is_mixed);
            size_t best = most_kept(&scene);
            assign(&scene, assign_uniform);
            ck_assert_msg(is_mixed || scene.kept == best, "seed %d", seed);
            for (int32_t t = 0; t < TOPICS; t++) {
                for (int32_t p = 0; p < scene.topics[t].partition_count; p++) {
                    int32_t owner = 0;
                    ck_assert_int_eq(owners(&scene, t, p, &owner), 1);
                    for (int32_t s = 0; s < scene.topics[t].subscriber_count; s++) {
                        ck_assert_uint_le(scene.members[owner].target.count,
                                          scene.members[scene.subscribers[t][s]].target.count + 1);
                    }
                }
            }
        }
        resize(&scene, 0, false);
    }
}
END_TEST

START_TEST(range_gives_each_subscriber_adjacent_partitions)
{
    for (int seed = 0; seed < SEEDS; seed++) {
        struct scene scene;
        start(&scene, seed);
        resize(&scene, 1 + below(&scene, MEMBERS), true);
        assign(&scene, assign_range);
        for (int32_t t = 0; t < TOPICS; t++) {
            int32_t last = 0;
            for (int32_t p = 0; p < scene.topics[t].partition_count; p++) {
                int32_t owner = 0;
                ck_assert_int_eq(owners(&scene, t, p, &owner), 1);
                ck_assert_int_ge(owner, last);
                last = owner;
            }
        }
        resize(&scene, 0, false);
    }
}
END_TEST

START_TEST(simple_spreads_subscribers_and_is_stable)
{
    for (int seed = 0; seed < SEEDS; seed++) {
        struct scene scene;
        start(&scene, seed);
        for (int round = 0; round < ROUNDS; round++) {
            size_t pairs = 0;
            resize(&scene, 1 + below(&scene, MEMBERS), seed % 2 == 1);
            assign(&scene, assign_simple);
            for (int32_t t = 0; t < TOPICS; t++) {
                int32_t partitions = scene.topics[t].partition_count;
                int32_t subscribers = scene.topics[t].subscriber_count;
                for (int32_t p = 0; p < partitions; p++) {
                    int32_t owner;
                    int32_t count = owners(&scene, t, p, &owner);
                    ck_assert(count >= 1 && count >= subscribers / partitions);
                    ck_assert_int_le(count, (subscribers + partitions - 1) / partitions);
                }
                pairs += (size_t)(partitions > subscribers ? partitions : subscribers);
            }
            assign(&scene, assign_simple);
            ck_assert_uint_eq(scene.kept, pairs);
        }
        resize(&scene, 0, false);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("assignors");
    TCase *all = tcase_create("all");
    tcase_set_timeout(all, 60);
    tcase_add_test(all, uniform_is_balanced_and_moves_the_fewest_partitions);
    tcase_add_test(all, range_gives_each_subscriber_adjacent_partitions);
    tcase_add_test(all, simple_spreads_subscribers_and_is_stable);
    suite_add_tcase(suite, all);
    return run_suite(suite);
}
