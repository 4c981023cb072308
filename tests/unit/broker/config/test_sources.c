/* Where values come from: file encodings, the order of environment variables, config providers. */
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "broker/config/config.h"
#include "tests/unit/runner.h"

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})
#define PROVIDER "org.apache.kafka.common.config.provider."

enum { ROUNDS = 400, VALUE_POINTS = 12 };
enum encoding { UTF_8, UTF_16_LE, UTF_16_BE, UTF_32_LE, UTF_32_BE, ENCODING_COUNT };

static char folder[64];
static char why[CONFIG_WHY_BYTES];
static struct config *config;
static uint64_t random_state;

static void set_up(void)
{
    snprintf(folder, sizeof folder, "/tmp/ottla-test-sources-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    ck_assert_int_eq(chdir(folder), 0);
    config = NULL;
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk)
{
    (void)status;
    (void)type;
    (void)walk;
    return remove(path);
}

static void tear_down(void)
{
    config_free(config);
    ck_assert_int_eq(nftw(folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static void put(const char *path, struct view bytes)
{
    FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fwrite(bytes.data, 1, bytes.length, file), bytes.length);
    fclose(file);
}

static enum status load(struct view file, const char *const *environment)
{
    put("server.properties", file);
    struct config_sources sources = {.file_path = "server.properties",
                                     .environment = (char *const *)(uintptr_t)environment};
    config_free(config);
    return config_load(&sources, &config, why);
}

static void rack_is(const char *file, const char *const *environment, const char *expected)
{
    ck_assert_msg(load(view_text(file), environment) == STATUS_OK, "%s", why);
    ck_assert_str_eq(config_string(config, CONFIG_BROKER_RACK), expected);
}

static void fails(const char *file, const char *const *environment, const char *expected)
{
    ck_assert_msg(load(view_text(file), environment) != STATUS_OK, "%s", file);
    ck_assert_msg(strstr(why, expected) != NULL, "%s", why);
}

static uint32_t draw(uint32_t bound)
{
    random_state = random_state * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(random_state >> 33) % bound;
}

static void append_unit(struct buffer *out, uint32_t unit, int bytes, bool is_big_endian)
{
    for (int i = 0; i < bytes; i++) {
        *buffer_extend(out, 1) = (uint8_t)(unit >> 8 * (is_big_endian ? bytes - 1 - i : i));
    }
}

static void append_point(struct buffer *out, uint32_t point, enum encoding encoding)
{
    static const uint8_t lead[] = {0, 0xc0, 0xe0, 0xf0};
    if (encoding == UTF_32_LE || encoding == UTF_32_BE) {
        append_unit(out, point, 4, encoding == UTF_32_BE);
    } else if (encoding != UTF_8 && point > 0xffff) {
        append_unit(out, 0xd800 + ((point - 0x10000) >> 10), 2, encoding == UTF_16_BE);
        append_unit(out, 0xdc00 + (point & 0x3ff), 2, encoding == UTF_16_BE);
    } else if (encoding != UTF_8) {
        append_unit(out, point, 2, encoding == UTF_16_BE);
    } else {
        int more = (point > 0x7f) + (point > 0x7ff) + (point > 0xffff);
        append_unit(out, lead[more] | point >> 6 * more, 1, false);
        while (more-- > 0) {
            append_unit(out, 0x80 | (point >> 6 * more & 63), 1, false);
        }
    }
}

static void append_ascii(struct buffer *out, const char *text, enum encoding encoding)
{
    for (; *text != '\0'; text++) {
        append_point(out, (uint8_t)*text, encoding);
    }
}

/* Writes the code point as it is or escaped, sometimes after a line continuation. */
static void append_spelled(struct buffer *out, uint32_t point, enum encoding encoding)
{
    char escape[32];
    if (draw(8) == 0) {
        append_ascii(out, "\\\r\n  ", encoding);
    }
    if (point != '\\' && draw(3) != 0) {
        append_point(out, point, encoding);
        return;
    }
    if (point > 0xffff) {
        snprintf(escape, sizeof escape, "\\u%04x\\u%04X", 0xd800 + ((point - 0x10000) >> 10),
                 0xdc00 + (point & 0x3ff));
    } else {
        snprintf(escape, sizeof escape, "\\u%04x", point);
    }
    append_ascii(out, escape, encoding);
}

START_TEST(any_value_survives_any_encoding_and_spelling)
{
    static const char *const starts[] = {"", "# comment\n", "\r\n", "  ", "! a=\\\r"};
    static const char *const separators[] = {"=", " = ", ":", "\t="};
    static const char *const ends[] = {"", "\n", "\r\n", "\r"};
    static const uint32_t ranges[][2] = {
        {'%', '~'}, {0xa1, 0x7ff}, {0x800, 0xd7ff}, {0x10000, 0x10ffff}};
    for (int seed = 0; seed < ROUNDS; seed++) {
        struct buffer file = {0};
        struct buffer expected = {0};
        random_state = (uint64_t)seed;
        enum encoding encoding = (enum encoding)(seed % ENCODING_COUNT);
        if (draw(2) == 0 || encoding != UTF_8) {
            append_point(&file, 0xfeff, encoding);
        }
        append_ascii(&file, starts[draw(5)], encoding);
        append_ascii(&file, "broker.rack", encoding);
        append_ascii(&file, separators[draw(4)], encoding);
        for (uint32_t left = 1 + draw(VALUE_POINTS); left > 0; left--) {
            const uint32_t *range = ranges[draw(4)];
            uint32_t point = range[0] + draw(range[1] - range[0] + 1);
            append_point(&expected, point, UTF_8);
            append_spelled(&file, point, encoding);
        }
        append_ascii(&file, ends[draw(4)], encoding);
        ck_assert_msg(load(buffer_view(&file), NULL) == STATUS_OK, "seed %d: %s", seed, why);
        ck_assert_msg(view_equal(config_text(config, CONFIG_BROKER_RACK), buffer_view(&expected)),
                      "seed %d", seed);
        buffer_free(&file);
        buffer_free(&expected);
    }
}
END_TEST

START_TEST(mixed_and_truncated_encodings_are_errors)
{
    ck_assert_int_eq(load(VIEW_LITERAL("a=1\r\nb\0=\0x\0"), NULL), STATUS_INVALID);
    ck_assert_ptr_nonnull(strstr(why, "server.properties is not text in one encoding"));
    ck_assert_int_eq(load(VIEW_LITERAL("a\0=\0x\0"), NULL), STATUS_INVALID);
    ck_assert_ptr_nonnull(strstr(why, "UTF-16 without a byte order mark"));
    ck_assert_int_eq(load(VIEW_LITERAL("\xff\xfex\0="), NULL), STATUS_INVALID);
    fails("broker.rack=a\\u0000b", NULL, "broker.rack");
}
END_TEST

START_TEST(single_byte_and_concatenated_files)
{
    rack_is("a=1\n\xef\xbb\xbf\x62roker.rack=r", NULL, "r");
    rack_is("broker.rack=Z\xfcrich\nlog.dirs=/\xfc,", NULL, "Z\xc3\xbcrich");
    uint32_t count = 0;
    ck_assert(view_is(config_data_directories(config, &count)[0], "/\xfc"));
    ck_assert_uint_eq(count, 1);
}
END_TEST

START_TEST(the_order_of_the_environment_does_not_matter)
{
    rack_is("", LIST("KAFKA_BROKER_RACK=z", "KAFKA_CFG_BROKER_RACK=cfg"), "cfg");
    rack_is("", LIST("KAFKA_CFG_BROKER_RACK=cfg", "KAFKA_BROKER_RACK=z"), "cfg");
    ck_assert_int_eq(
        load(VIEW_EMPTY, LIST("KAFKA_CLUSTER_ID=a", "KAFKA_KRAFT_CLUSTER_ID=b", "CLUSTER_ID=c")),
        STATUS_OK);
    ck_assert_str_eq(config_string(config, CONFIG_CLUSTER_ID), "a");
}
END_TEST

START_TEST(references_are_resolved_once)
{
    put("more", VIEW_LITERAL("a=1\nb\\:c=2\na=3\n"));
    rack_is("broker.rack=<${env:A}${file:more:a}${file:more:b:c}>", LIST("AB=no", "A=x"), "<x32>");
    rack_is("broker.rack=${dir:.:more}", NULL, "a=1\nb\\:c=2\na=3");
    rack_is("", LIST("KAFKA_BROKER_RACK=${env:A}", "A=${env:B}"), "${env:B}");
    rack_is("broker.rack=${A} $ {env:A} ${env:A", NULL, "${A} $ {env:A} ${env:A");
    rack_is("broker.rack=r\nssl.key.password=${vault:a:b}", NULL, "r");
}
END_TEST

START_TEST(unresolved_references_are_errors)
{
    put("more", VIEW_LITERAL("a=1\n"));
    fails("broker.rack=${env:A}", NULL, "broker.rack: cannot resolve ${env:A}: ");
    fails("broker.rack=${env:A:-default}", LIST("A=x"), "no default value");
    fails("broker.rack=${file:more:b}", NULL, "no such key");
    fails("broker.rack=${file:missing:a}", NULL, "cannot read missing");
    fails("broker.rack=${file:a}", NULL, "a path and a key");
    fails("broker.rack=${dir:.:./more}", NULL, "name of a file");
    fails("broker.rack=${vault:a:b}", NULL, "config.providers");
    fails("config.providers=file\nbroker.rack=${env:A}", LIST("A=x"), "not listed");
    fails("authorizer.class.name=${env:A}", NULL, "authorizer.class.name");
}
END_TEST

#define LIMITED_ENV                                                                   \
    "config.providers=e\nconfig.providers.e.class=" PROVIDER "EnvVarConfigProvider\n" \
    "config.providers.e.param.allowlist.pattern=OK_.*|FINE\n"
#define LIMITED_DIR "config.providers.dir.param.allowed.paths=none,in\n"

START_TEST(providers_keep_to_their_allowlists)
{
    rack_is(LIMITED_ENV "broker.rack=${e:OK_A}", LIST("OK_A=x"), "x");
    fails(LIMITED_ENV "broker.rack=${e:NOT_FINE}", LIST("NOT_FINE=x"), "allowlist.pattern");
    ck_assert_int_eq(mkdir("in", 0700) | mkdir("inner", 0700), 0);
    put("in/a", VIEW_LITERAL("x"));
    put("inner/a", VIEW_LITERAL("y"));
    ck_assert_int_eq(symlink("../inner/a", "in/link"), 0);
    rack_is(LIMITED_DIR "broker.rack=${dir:in:a}", NULL, "x");
    fails(LIMITED_DIR "broker.rack=${dir:inner:a}", NULL, "allowed.paths");
    fails(LIMITED_DIR "broker.rack=${dir:in/../inner:a}", NULL, "allowed.paths");
    fails(LIMITED_DIR "broker.rack=${dir:in:link}", NULL, "allowed.paths");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sources");
    TCase *tests = tcase_create("sources");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, any_value_survives_any_encoding_and_spelling);
    tcase_add_test(tests, mixed_and_truncated_encodings_are_errors);
    tcase_add_test(tests, single_byte_and_concatenated_files);
    tcase_add_test(tests, the_order_of_the_environment_does_not_matter);
    tcase_add_test(tests, references_are_resolved_once);
    tcase_add_test(tests, unresolved_references_are_errors);
    tcase_add_test(tests, providers_keep_to_their_allowlists);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
