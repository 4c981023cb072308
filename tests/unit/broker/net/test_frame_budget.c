/* The frame budget: its bound, and that waiting frames always make progress. */
#include "broker/net/frame_budget.h"

#include "tests/unit/runner.h"

enum { MIB = 1024 * 1024, FRAMES = 200, FRAME_MAX_BYTES = 40 * MIB };

struct frame {
    size_t length;
    struct frame_charge charge;
    bool is_done;
};

static uint64_t seed;

static uint32_t below(uint32_t bound)
{
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(seed >> 33) % bound;
}

static bool charge(struct frame_budget *budget, struct frame_charge *held, size_t frame_bytes,
                   bool is_pipelined)
{
    struct frame_demand demand = {(size_t)32 * MIB, frame_bytes, frame_bytes, is_pipelined};
    return frame_budget_charge(budget, held, &demand);
}

/* Grows a partial frame as a connection does; a whole one is served at some later time. */
static bool step(struct frame_budget *budget, struct frame *frame, size_t limit_bytes)
{
    if (frame->charge.bytes == frame->length) {
        frame->is_done = below(3) == 0;
        if (frame->is_done) {
            frame_budget_release(budget, &frame->charge);
        }
        return true;
    }
    size_t wanted = frame->charge.bytes == 0 ? FRAME_EXEMPT_BYTES : frame->charge.bytes * 4;
    struct frame_demand demand = {limit_bytes, frame->length,
                                  wanted < frame->length ? wanted : frame->length, false};
    return frame_budget_charge(budget, &frame->charge, &demand);
}

START_TEST(frames_that_arrive_side_by_side_all_finish_within_the_bound)
{
    struct frame_budget budget = {0};
    struct frame frames[FRAMES];
    seed = (uint64_t)_i;
    size_t limit_bytes = (size_t)1 << (10 + below(18));
    for (int i = 0; i < FRAMES; i++) {
        uint32_t range = FRAME_MAX_BYTES >> below(12);
        frames[i] = (struct frame){.length = (size_t)FRAME_EXEMPT_BYTES + 1 + below(range)};
    }
    for (int left = FRAMES; left > 0;) {
        bool has_moved = false;
        for (int i = 0; i < FRAMES; i++) {
            if (!frames[i].is_done) {
                has_moved |= step(&budget, &frames[i], limit_bytes);
                left -= frames[i].is_done;
            }
        }
        ck_assert_msg(has_moved, "deadlock with %d frames left", left);
        const size_t *used = budget.used_bytes;
        ck_assert_uint_le(used[FRAME_POOL_PARTIAL] + used[FRAME_POOL_SMALL] +
                              used[FRAME_POOL_LARGE],
                          limit_bytes);
        ck_assert_uint_le(used[FRAME_POOL_SINGLE], FRAME_MAX_BYTES + FRAME_EXEMPT_BYTES);
    }
    for (int pool = 0; pool < FRAME_POOL_COUNT; pool++) {
        ck_assert_uint_eq(budget.used_bytes[pool], 0);
    }
}
END_TEST

START_TEST(pipelined_requests_leave_room_for_other_connections)
{
    struct frame_budget budget = {0};
    int pipelined = 0;
    int others = 0;
    while (charge(&budget, &(struct frame_charge){0}, MIB, true)) {
        pipelined++;
    }
    while (charge(&budget, &(struct frame_charge){0}, MIB, false)) {
        others++;
    }
    ck_assert_int_eq(pipelined, 8);
    ck_assert_int_eq(others, 8 + 1);
    while (charge(&budget, &(struct frame_charge){0}, FRAME_SMALL_BYTES, false)) {
    }
    ck_assert(charge(&budget, &(struct frame_charge){0}, FRAME_EXEMPT_BYTES, false));
    ck_assert(!charge(&budget, &(struct frame_charge){0}, FRAME_EXEMPT_BYTES, true));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("frame_budget");
    TCase *tests = tcase_create("frame_budget");
    tcase_add_loop_test(tests, frames_that_arrive_side_by_side_all_finish_within_the_bound, 0, 20);
    tcase_add_test(tests, pipelined_requests_leave_room_for_other_connections);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
