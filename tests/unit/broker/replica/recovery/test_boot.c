/* The journal's replay keeps for each group what no checkpoint covers, and says what is damaged. */
#include "broker/replica/recovery/boot.h"

#include <stdlib.h>

#include "io/file_whole.h"
#include "storage/kept_records.h"
#include "tests/unit/runner.h"

static void payload(struct boot *boot, enum journal_kind kind, uint64_t group, uint64_t index,
                    uint64_t term)
{
    struct block *block = block_copy(VIEW_LITERAL("payload"));
    boot_replay(boot, &(struct journal_record){.kind = kind,
                                               .group = group,
                                               .index = index,
                                               .term = term,
                                               .payload = slice_of(block, 0, 7)});
    block_unref(block);
}

static void entry(struct boot *boot, uint64_t group, uint64_t index, uint64_t term)
{
    payload(boot, JOURNAL_ENTRY, group, index, term);
}

/* Of term 2. */
static void copy(struct boot *boot, uint64_t first, uint64_t last)
{
    for (uint64_t index = first; index <= last; index++) {
        payload(boot, JOURNAL_COPY, 1, index, 2);
    }
}

static void check_entries(const struct boot *boot, uint64_t first, uint64_t last)
{
    const struct journal_boot *part = boot_find(boot, 1);
    ck_assert_uint_eq(part->count, last + 1 - first);
    for (size_t i = 0; i < part->count; i++) {
        ck_assert_int_eq(part->records[i].kind, JOURNAL_ENTRY);
        ck_assert_uint_eq(part->records[i].index, first + i);
        ck_assert_uint_eq(part->records[i].payload.length, 7);
    }
}

static void record(struct boot *boot, enum journal_kind kind, uint64_t group, uint64_t index)
{
    boot_replay(boot, &(struct journal_record){.kind = kind, .group = group, .index = index});
}

/* The first of three voters, whose checkpoint ends there. */
static struct raft_config begin_at(uint64_t index, uint64_t term)
{
    static const struct raft_member members[] = {
        {1, RAFT_VOTER}, {2, RAFT_VOTER}, {3, RAFT_VOTER}};
    return (struct raft_config){.id = 1,
                                .voted_for = RAFT_NO_NODE,
                                .members = members,
                                .member_count = 3,
                                .start_index = index,
                                .start_term = term};
}

START_TEST(marks_drop_what_they_cover)
{
    struct boot boot = {0};
    for (uint64_t i = 1; i <= 5; i++) {
        entry(&boot, 7, i, 1);
        entry(&boot, 8, i, 1);
    }
    record(&boot, JOURNAL_MARK, 7, 3);
    entry(&boot, 7, 2, 1); /* covered already */
    struct journal_boot *part = boot_find(&boot, 7);
    ck_assert_uint_eq(part->mark, 3);
    ck_assert_uint_eq(part->count, 2);
    ck_assert_uint_eq(part->records[0].index, 4);
    ck_assert_uint_eq(boot_find(&boot, 8)->count, 5);
    record(&boot, JOURNAL_FORGET, 8, 0);
    ck_assert_ptr_null(boot_find(&boot, 8));
    boot_free(&boot);
}
END_TEST

/* The journal may have let go of some of what was copied: the rest does not count. */
START_TEST(copies_take_the_place_of_what_they_copy)
{
    struct boot boot = {0};
    entry(&boot, 1, 6, 1);
    entry(&boot, 1, 7, 2);
    copy(&boot, 4, 5);
    record(&boot, JOURNAL_MARK, 1, 4); /* the journal's own come in between */
    copy(&boot, 6, 7);
    record(&boot, JOURNAL_COPIED, 1, 0);
    check_entries(&boot, 5, 7);
    entry(&boot, 1, 8, 2);
    check_entries(&boot, 5, 8);
    boot_free(&boot);
}
END_TEST

START_TEST(copies_that_were_cut_off_do_not_count)
{
    struct boot boot = {0};
    for (uint64_t i = 4; i <= 7; i++) {
        entry(&boot, 1, i, 2);
    }
    copy(&boot, 4, 5);
    boot_replayed(&boot);
    check_entries(&boot, 4, 7);
    copy(&boot, 4, 6);
    entry(&boot, 1, 8, 2);
    check_entries(&boot, 4, 8);
    copy(&boot, 4, 5);
    copy(&boot, 4, 8);
    record(&boot, JOURNAL_COPIED, 1, 0);
    check_entries(&boot, 4, 8);
    copy(&boot, 4, 5);
    record(&boot, JOURNAL_TRUNCATE, 1, 7);
    entry(&boot, 1, 7, 2);
    boot_replayed(&boot);
    ck_assert_uint_eq(boot_find(&boot, 1)->count, 5); /* with the truncation */
    boot_free(&boot);
}
END_TEST

START_TEST(latest_vote_counts)
{
    struct boot boot = {0};
    boot_replay(&boot, &(struct journal_record){
                           .kind = JOURNAL_VOTE, .group = 1, .term = 4, .voted_for = 2});
    boot_replay(&boot, &(struct journal_record){
                           .kind = JOURNAL_VOTE, .group = 1, .term = 3, .voted_for = 1});
    ck_assert_uint_eq(boot_find(&boot, 1)->vote_term, 4);
    ck_assert_int_eq(boot_find(&boot, 1)->voted_for, 2);
    boot_free(&boot);
}
END_TEST

START_TEST(a_vote_shows_that_a_checkpoint_has_the_entries)
{
    struct boot boot = {0};
    struct journal_record vote = {.kind = JOURNAL_VOTE, .group = 1, .term = 4};
    boot_replay(&boot, &vote);
    ck_assert(!boot_lacks_entries(boot_find(&boot, 1)));
    vote.entry_kind = JOURNAL_VOTE_CHECKPOINTED;
    boot_replay(&boot, &vote);
    ck_assert(boot_lacks_entries(boot_find(&boot, 1)));
    entry(&boot, 1, 1, 4);
    ck_assert(boot_is_whole(boot_find(&boot, 1)));
    boot_free(&boot);
}
END_TEST

/* That a group is held back is known until a vote says that it is not. */
START_TEST(a_loss_is_kept_with_the_vote)
{
    struct boot boot = {0};
    entry(&boot, 1, 1, 1);
    record(&boot, JOURNAL_MARK, 1, 1);
    boot_replay(&boot, &(struct journal_record){
                           .kind = JOURNAL_VOTE, .group = 1, .term = 4, .voted_for = 2});
    ck_assert_uint_eq(boot_find(&boot, 1)->loss, BOOT_NOTHING_LOST);
    boot_replay(&boot, &(struct journal_record){
                           .kind = JOURNAL_ANEW, .group = 1, .voted_for = -1, .tag = BOOT_LOST});
    const struct journal_boot *part = boot_find(&boot, 1);
    ck_assert_uint_eq(part->loss, BOOT_LOST);
    ck_assert_uint_eq(part->mark, 0);
    ck_assert_uint_eq(part->vote_term, 0);
    ck_assert_int_eq(part->voted_for, -1);
    boot_replay(&boot, &(struct journal_record){.kind = JOURNAL_VOTE,
                                                .group = 1,
                                                .term = 5,
                                                .voted_for = -1,
                                                .tag = BOOT_TOLD,
                                                .index = 17});
    entry(&boot, 1, 1, 5);
    ck_assert_uint_eq(part->loss, BOOT_TOLD);
    ck_assert_uint_eq(part->catch_up_to, 17);
    ck_assert_uint_eq(part->count, 1);
    boot_replay(&boot, &(struct journal_record){
                           .kind = JOURNAL_VOTE, .group = 1, .term = 5, .voted_for = 1});
    ck_assert_uint_eq(part->loss, BOOT_NOTHING_LOST);
    boot_free(&boot);
}
END_TEST

START_TEST(entries_and_truncations_reach_raft_in_order)
{
    struct boot boot = {0};
    struct raft_member self = {.id = 1, .flags = RAFT_VOTER};
    struct raft_config config = {
        .id = 1, .voted_for = RAFT_NO_NODE, .members = &self, .member_count = 1};
    entry(&boot, 1, 1, 1);
    entry(&boot, 1, 2, 1);
    entry(&boot, 1, 3, 1);
    record(&boot, JOURNAL_TRUNCATE, 1, 2);
    entry(&boot, 1, 2, 2);
    struct raft *raft = raft_create(&config);
    ck_assert_int_eq(boot_restore(boot_find(&boot, 1), raft), STATUS_OK);
    ck_assert_uint_eq(raft_last_index(raft), 2);
    ck_assert_uint_eq(raft_last_term(raft), 2);
    raft_free(raft);
    boot_free(&boot);
}
END_TEST

/* What a follower's journal holds after three leaders, two of whom replaced what others wrote. */
START_TEST(a_followers_journal_of_several_terms)
{
    struct boot boot = {0};
    struct raft_member members[] = {{1, RAFT_VOTER}, {2, RAFT_VOTER}, {3, RAFT_VOTER}};
    struct raft_config config = {
        .id = 1, .voted_for = RAFT_NO_NODE, .members = members, .member_count = 3};
    for (uint64_t i = 1; i <= 5; i++) {
        entry(&boot, 1, i, 1);
    }
    boot_replay(&boot, &(struct journal_record){
                           .kind = JOURNAL_VOTE, .group = 1, .term = 3, .voted_for = 3});
    record(&boot, JOURNAL_TRUNCATE, 1, 3);
    entry(&boot, 1, 3, 3);
    entry(&boot, 1, 4, 3);
    boot_replay(&boot, &(struct journal_record){
                           .kind = JOURNAL_VOTE, .group = 1, .term = 5, .voted_for = -1});
    record(&boot, JOURNAL_TRUNCATE, 1, 4);
    entry(&boot, 1, 4, 5);
    struct raft *raft = raft_create(&config);
    ck_assert_int_eq(boot_restore(boot_find(&boot, 1), raft), STATUS_OK);
    ck_assert_uint_eq(raft_last_index(raft), 4);
    ck_assert_uint_eq(raft_last_term(raft), 5);
    ck_assert_uint_eq(raft_entry_at(raft, 3)->term, 3);
    ck_assert_uint_eq(raft_entry_at(raft, 2)->term, 1);
    ck_assert_uint_eq(raft_term(raft), 5);
    ck_assert_int_eq(raft_voted_for(raft), RAFT_NO_NODE);
    raft_free(raft);
    boot_free(&boot);
}
END_TEST

/* A checkpoint of term 2 covers entry 3; the tail of term 1 behind it was void, but the record that
 * says so went with the mark. */
START_TEST(a_void_tail_behind_the_mark_does_not_come_back)
{
    struct boot boot = {0};
    const struct raft_config config = begin_at(3, 2);
    for (uint64_t i = 1; i <= 6; i++) {
        entry(&boot, 1, i, 1);
    }
    record(&boot, JOURNAL_TRUNCATE, 1, 2);
    entry(&boot, 1, 2, 2);
    entry(&boot, 1, 3, 2);
    record(&boot, JOURNAL_MARK, 1, 3);
    struct raft *raft = raft_create(&config);
    ck_assert_int_eq(boot_restore(boot_find(&boot, 1), raft), STATUS_OK);
    ck_assert_uint_eq(raft_last_index(raft), 3);
    ck_assert_uint_eq(raft_last_term(raft), 2);
    raft_free(raft);
    boot_free(&boot);
}
END_TEST

/* The journal keeps no file for the sake of entries that a truncation made void: the file of the
 * first of them may be gone, and the next one, with the others, not yet. */
START_TEST(a_void_tail_whose_beginning_is_gone)
{
    struct boot boot = {0};
    const struct raft_config config = begin_at(101, 2);
    entry(&boot, 1, 103, 2);
    entry(&boot, 1, 104, 2);
    record(&boot, JOURNAL_TRUNCATE, 1, 102);
    ck_assert(boot_lacks_entries(boot_find(&boot, 1)));
    entry(&boot, 1, 102, 3);
    entry(&boot, 1, 103, 3);
    record(&boot, JOURNAL_MARK, 1, 101);
    struct raft *raft = raft_create(&config);
    ck_assert_int_eq(boot_restore(boot_find(&boot, 1), raft), STATUS_OK);
    ck_assert_uint_eq(raft_last_index(raft), 103);
    ck_assert_uint_eq(raft_last_term(raft), 3);
    raft_free(raft);
    boot_free(&boot);
}
END_TEST

/* After an install the journal goes on behind a gap, which the checkpoint covers. */
START_TEST(a_gap_that_the_checkpoint_covers)
{
    struct boot boot = {0};
    const struct raft_config config = begin_at(90, 4);
    entry(&boot, 1, 1, 1);
    entry(&boot, 1, 2, 1);
    record(&boot, JOURNAL_TRUNCATE, 1, 2);
    entry(&boot, 1, 91, 4);
    entry(&boot, 1, 92, 5);
    struct raft *raft = raft_create(&config);
    ck_assert_int_eq(boot_restore(boot_find(&boot, 1), raft), STATUS_OK);
    ck_assert_uint_eq(raft_last_index(raft), 92);
    ck_assert_uint_eq(raft_last_term(raft), 5);
    raft_free(raft);
    boot_free(&boot);
}
END_TEST

START_TEST(a_gap_is_corrupt)
{
    struct boot boot = {0};
    struct raft_member self = {.id = 1, .flags = RAFT_VOTER};
    struct raft_config config = {
        .id = 1, .voted_for = RAFT_NO_NODE, .members = &self, .member_count = 1};
    entry(&boot, 1, 1, 1);
    entry(&boot, 1, 3, 1);
    struct raft *raft = raft_create(&config);
    ck_assert_int_eq(boot_restore(boot_find(&boot, 1), raft), STATUS_CORRUPT);
    raft_free(raft);
    boot_free(&boot);
}
END_TEST

/* The journal has entry 9 of group 7, whose votes have this turn. */
static struct journal_boot *replay_turn(struct boot *boot, uint32_t turn)
{
    entry(boot, 7, 9, 1);
    boot_replay(boot, &(struct journal_record){.kind = JOURNAL_VOTE,
                                               .group = 7,
                                               .term = 1,
                                               .voted_for = 1,
                                               .tag = turn << BOOT_TURN_SHIFT | BOOT_LOST});
    struct journal_boot *part = boot_find(boot, 7);
    ck_assert_uint_eq(part->turn, turn);
    ck_assert_uint_eq(part->loss, BOOT_LOST);
    return part;
}

/* A crash can leave both, at any point of the way there and back. */
START_TEST(what_was_set_aside_counts_until_the_journal_has_it_back)
{
    char path[] = "/tmp/ottla-boot-XXXXXX";
    struct journal_record records[] = {{.kind = JOURNAL_ENTRY, .group = 7, .term = 1, .index = 8},
                                       {.kind = JOURNAL_ENTRY, .group = 7, .term = 1, .index = 9}};
    const struct kept_records kept = {
        .group = 7, .mark = 7, .turn = 2, .records = records, .count = 2};
    ck_assert_ptr_nonnull(mkdtemp(path));
    ck_assert_int_eq(kept_records_write(path, &kept), STATUS_OK);
    for (uint32_t turn = 1; turn <= 4; turn++) {
        struct boot boot = {0};
        struct journal_boot *part = replay_turn(&boot, turn);
        for (int i = 0; i < 2; i++) {
            ck_assert_int_eq(boot_read_kept(part, path), STATUS_OK);
            ck_assert_int_eq(part->is_kept, turn <= 2);
            ck_assert_uint_eq(part->count, turn <= 2 ? 2 : 1);
            ck_assert_uint_eq(part->mark, turn <= 2 ? 7 : 0);
            ck_assert_uint_eq(part->turn, turn <= 2 ? 2 : turn);
            ck_assert(!part->damaged);
        }
        boot_free(&boot);
    }
    ck_assert_int_eq(file_remove_tree(path), STATUS_OK);
}
END_TEST

START_TEST(what_was_set_aside_and_is_gone_is_damage)
{
    struct boot boot = {0};
    struct journal_boot *part = replay_turn(&boot, 0);
    record(&boot, JOURNAL_MARK, 7, BOOT_ALL_KEPT);
    ck_assert_int_eq(boot_read_kept(part, "/tmp/there-is-no-such-directory"), STATUS_OK);
    ck_assert(part->damaged && !part->is_kept);
    boot_free(&boot);
}
END_TEST

START_TEST(damage_hits_its_group_or_all)
{
    struct boot boot = {0};
    entry(&boot, 1, 1, 1);
    entry(&boot, 2, 1, 1);
    boot_damage(&boot, &(struct journal_damage){.file = "a", .group_known = true, .group = 2});
    ck_assert(!boot_find(&boot, 1)->damaged);
    ck_assert(boot_find(&boot, 2)->damaged);
    boot_damage(&boot, &(struct journal_damage){.file = "a"});
    entry(&boot, 3, 1, 1);
    ck_assert(boot_find(&boot, 1)->damaged);
    ck_assert(boot_find(&boot, 3)->damaged);
    boot_free(&boot);
}
END_TEST

START_TEST(whole_means_from_the_first_entry_on)
{
    struct boot boot = {0};
    ck_assert(!boot_is_whole(NULL));
    entry(&boot, 1, 1, 1);
    entry(&boot, 2, 5, 1);
    entry(&boot, 3, 1, 1);
    record(&boot, JOURNAL_MARK, 3, 1);
    ck_assert(boot_is_whole(boot_find(&boot, 1)));
    ck_assert(!boot_is_whole(boot_find(&boot, 2)));
    ck_assert(!boot_is_whole(boot_find(&boot, 3)));
    boot_find(&boot, 1)->damaged = true;
    ck_assert(!boot_is_whole(boot_find(&boot, 1)));
    boot_free(&boot);
}
END_TEST

START_TEST(a_gap_is_what_a_checkpoint_covered)
{
    struct boot boot = {0};
    ck_assert(!boot_lacks_entries(NULL));
    entry(&boot, 1, 1, 1);
    entry(&boot, 1, 2, 1);
    record(&boot, JOURNAL_TRUNCATE, 1, 2);
    entry(&boot, 1, 2, 2);
    ck_assert(!boot_lacks_entries(boot_find(&boot, 1)));
    ck_assert(boot_is_whole(boot_find(&boot, 1)));
    entry(&boot, 1, 9, 2); /* behind an install */
    ck_assert(boot_lacks_entries(boot_find(&boot, 1)));
    ck_assert(!boot_is_whole(boot_find(&boot, 1)));
    entry(&boot, 2, 2, 1);
    ck_assert(boot_lacks_entries(boot_find(&boot, 2)));
    record(&boot, JOURNAL_MARK, 3, 1);
    ck_assert(boot_lacks_entries(boot_find(&boot, 3)));
    entry(&boot, 4, 1, 1);
    entry(&boot, 4, 2, 1);
    record(&boot, JOURNAL_TRUNCATE, 4, 1);
    entry(&boot, 4, 2, 2);
    ck_assert(boot_lacks_entries(boot_find(&boot, 4)));
    boot_free(&boot);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("boot");
    TCase *tests = tcase_create("boot");
    tcase_add_test(tests, marks_drop_what_they_cover);
    tcase_add_test(tests, copies_take_the_place_of_what_they_copy);
    tcase_add_test(tests, copies_that_were_cut_off_do_not_count);
    tcase_add_test(tests, latest_vote_counts);
    tcase_add_test(tests, a_vote_shows_that_a_checkpoint_has_the_entries);
    tcase_add_test(tests, a_loss_is_kept_with_the_vote);
    tcase_add_test(tests, entries_and_truncations_reach_raft_in_order);
    tcase_add_test(tests, a_followers_journal_of_several_terms);
    tcase_add_test(tests, a_void_tail_behind_the_mark_does_not_come_back);
    tcase_add_test(tests, a_void_tail_whose_beginning_is_gone);
    tcase_add_test(tests, a_gap_that_the_checkpoint_covers);
    tcase_add_test(tests, a_gap_is_corrupt);
    tcase_add_test(tests, whole_means_from_the_first_entry_on);
    tcase_add_test(tests, a_gap_is_what_a_checkpoint_covered);
    tcase_add_test(tests, what_was_set_aside_counts_until_the_journal_has_it_back);
    tcase_add_test(tests, what_was_set_aside_and_is_gone_is_damage);
    tcase_add_test(tests, damage_hits_its_group_or_all);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
