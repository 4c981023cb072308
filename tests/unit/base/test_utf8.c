/* UTF-8 validation accepts exactly the encodings of Unicode's scalar values. */
#include "base/utf8.h"

#include "tests/unit/runner.h"

/* Of all lead bytes with `length` - 1 continuation bytes, how many are one character. */
static unsigned count_valid(size_t length)
{
    unsigned count = 0;
    for (uint32_t bits = 0; bits < 256U << (6 * (length - 1)); bits++) {
        uint8_t bytes[4] = {(uint8_t)bits};
        for (size_t i = 1; i < length; i++) {
            bytes[i] = (uint8_t)(0x80 | (bits >> (2 + 6 * i) & 0x3f));
        }
        count += utf8_character_length(bytes, length) == length;
    }
    return count;
}

START_TEST(each_length_has_its_number_of_characters)
{
    ck_assert_uint_eq(count_valid(1), 0x80);
    ck_assert_uint_eq(count_valid(2), 0x800 - 0x80);
    ck_assert_uint_eq(count_valid(3), 0x10000 - 0x800 - 0x800);
}
END_TEST

START_TEST(four_bytes_and_truncation)
{
    static const struct {
        const char *bytes;
        size_t length;
        size_t expected;
    } rows[] = {{"\xf0\x90\x80\x80", 4, 4},
                {"\xf4\x8f\xbf\xbf", 4, 4},
                {"\xf0\x8f\xbf\xbf", 4, 0},
                {"\xf4\x90\x80\x80", 4, 0},
                {"\xf8\x90\x80\x80", 4, 0},
                {"\xf0\x90\x80\x80", 3, 0},
                {"\xc3\"", 2, 0}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ck_assert_uint_eq(utf8_character_length((const uint8_t *)rows[i].bytes, rows[i].length),
                          rows[i].expected);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("utf8");
    TCase *tests = tcase_create("utf8");
    tcase_add_test(tests, each_length_has_its_number_of_characters);
    tcase_add_test(tests, four_bytes_and_truncation);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
