/* The replay of references to placed batches: lists, seals, and malformed records. */
#include "broker/replica/bypass/run_record.h"

#include <stdlib.h>

#include "broker/replica/recovery/boot.h"
#include "tests/unit/runner.h"

enum { GROUP = 7, LENGTH = 100 };

/* The batch of index i lies at position i * LENGTH. Without entries it is a seal. */
static void replay_list(struct boot *boot, uint64_t first, size_t count)
{
    struct block *block = block_new(count * RUN_REFERENCE_BYTES);
    for (size_t i = 0; i < count; i++) {
        const struct run_reference reference = {3, {5, (first + i) * LENGTH}, LENGTH, 9};
        run_reference_store(&reference, block->bytes + i * RUN_REFERENCE_BYTES);
    }
    boot_replay(boot, &(struct journal_record){.kind = JOURNAL_ENTRY,
                                               .tag = RUN_TAG_UNSEALED,
                                               .group = GROUP,
                                               .index = count > 0 ? first + count - 1 : 0,
                                               .payload = slice_of(block, 0, block->capacity)});
    block_unref(block);
}

static void replay_index(struct boot *boot, enum journal_kind kind, uint64_t index)
{
    boot_replay(boot, &(struct journal_record){.kind = kind, .group = GROUP, .index = index});
}

static void check_entry(const struct journal_record *record, uint64_t index, enum run_tag tag)
{
    struct run_reference reference;
    ck_assert(run_reference_load(record, &reference));
    ck_assert_uint_eq(record->index, index);
    ck_assert_uint_eq(record->tag, tag);
    ck_assert_uint_eq(reference.location.position, index * LENGTH);
    ck_assert(reference.partition == 3 && reference.location.segment == 5);
    ck_assert(reference.length == LENGTH && reference.header_crc == 9);
}

START_TEST(marks_and_truncations_split_a_list_and_a_seal_covers_what_precedes_it)
{
    struct boot boot = {0};
    replay_list(&boot, 1, 6);
    replay_index(&boot, JOURNAL_TRUNCATE, 5);
    replay_list(&boot, 0, 0);
    replay_list(&boot, 5, 1);
    replay_index(&boot, JOURNAL_MARK, 2);
    const struct journal_boot *part = boot_find(&boot, GROUP);
    ck_assert_uint_eq(part->count, 4);
    check_entry(&part->records[0], 3, RUN_TAG_SEALED);
    check_entry(&part->records[1], 4, RUN_TAG_SEALED);
    ck_assert_int_eq(part->records[2].kind, JOURNAL_TRUNCATE);
    check_entry(&part->records[3], 5, RUN_TAG_UNSEALED);
    boot_free(&boot);
}
END_TEST

START_TEST(random_payloads_are_rejected_or_within_bounds)
{
    unsigned seed = 1;
    int loaded = 0;
    for (int round = 0; round < 20000; round++) {
        struct boot boot = {0};
        struct block *block = block_new((size_t)(rand_r(&seed) % 40) * 3);
        for (size_t i = 0; i < block->capacity; i++) {
            block->bytes[i] = (uint8_t)(rand_r(&seed) % 2 ? rand_r(&seed) : 0);
        }
        const struct journal_record record = {.kind = JOURNAL_ENTRY,
                                              .tag = 1 + (uint32_t)rand_r(&seed) % 4,
                                              .group = GROUP,
                                              .index = (uint64_t)rand_r(&seed) % 6,
                                              .payload = slice_of(block, 0, block->capacity)};
        boot_replay(&boot, &record);
        const struct journal_boot *part = boot_find(&boot, GROUP);
        ck_assert(part->damaged || !run_record_is_list(&record) ||
                  part->count * RUN_REFERENCE_BYTES == block->capacity);
        for (size_t i = 0; i < part->count; i++) {
            struct run_reference found;
            ck_assert(part->records[i].index > 0 && part->records[i].index <= record.index);
            if (run_reference_load(&part->records[i], &found)) {
                ck_assert(found.partition >= 0 && found.location.segment >= 0);
                ck_assert(found.length >= 61 && found.length <= JOURNAL_PAYLOAD_MAX);
                loaded++;
            }
        }
        block_unref(block);
        boot_free(&boot);
    }
    ck_assert_int_gt(loaded, 100);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("run_record");
    TCase *tests = tcase_create("run_record");
    tcase_add_test(tests, marks_and_truncations_split_a_list_and_a_seal_covers_what_precedes_it);
    tcase_add_test(tests, random_payloads_are_rejected_or_within_bounds);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
