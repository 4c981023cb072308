/* Every pair of claims, against the rules stated as conditions instead of a table. */
#include "broker/replica/claims/claims.h"
#include "tests/unit/runner.h"

static bool is_move(enum claim claim)
{
    return claim == CLAIM_STABLE || claim == CLAIM_DRAIN || claim == CLAIM_FROZEN;
}

static bool restores_data(enum claim claim)
{
    return claim == CLAIM_REPAIR || claim == CLAIM_CATCH_UP;
}

static bool waits(enum claim wanted, enum claim held)
{
    return held == CLAIM_FROZEN || (is_move(wanted) && !is_move(held)) ||
           (wanted == CLAIM_COMPACTION && is_move(held)) ||
           (restores_data(wanted) && wanted == held) ||
           (wanted == CLAIM_PROPOSE && held == CLAIM_DRAIN);
}

START_TEST(each_pair_coexists_waits_or_revokes)
{
    enum claim wanted = (enum claim)(_i / CLAIM_HELD_COUNT);
    enum claim held = (enum claim)(_i % CLAIM_HELD_COUNT);
    struct claims claims = {0};
    claims_take(&claims, held);
    ck_assert_int_eq(claims_must_wait(&claims, wanted), waits(wanted, held));
    if ((int)wanted < CLAIM_HELD_COUNT && !waits(wanted, held)) {
        claims_take(&claims, wanted);
        claims_release(&claims, wanted);
        ck_assert_int_eq(claims_renew(&claims, held), restores_data(wanted) && is_move(held));
    }
    ck_assert(!claims_renew(&claims, held));
    claims_release(&claims, held);
    ck_assert(!claims_is_held(&claims, held) && !claims_must_wait(&claims, wanted));
}
END_TEST

START_TEST(a_revoked_claim_keeps_out_compaction_until_its_release)
{
    struct claims claims = {0};
    claims_take(&claims, CLAIM_STABLE);
    claims_take(&claims, CLAIM_REPAIR);
    ck_assert(claims_must_wait(&claims, CLAIM_COMPACTION));
    claims_release(&claims, CLAIM_STABLE);
    claims_take(&claims, CLAIM_STABLE);
    ck_assert(!claims_renew(&claims, CLAIM_STABLE));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("claims");
    TCase *tests = tcase_create("claims");
    tcase_add_loop_test(tests, each_pair_coexists_waits_or_revokes, 0,
                        CLAIM_COUNT * CLAIM_HELD_COUNT);
    tcase_add_test(tests, a_revoked_claim_keeps_out_compaction_until_its_release);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
