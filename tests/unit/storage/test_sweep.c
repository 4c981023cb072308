/* The sweep and the folder's history against models, on a store in memory that counts its reads. */
#include <string.h>

#include "storage/remote/partition_manifest.h"
#include "storage/remote/reference_index.h"
#include "storage/remote/store_history.h"
#include "storage/remote/sweep.h"
#include "tests/unit/runner.h"

enum { MAX_OBJECTS = 256, SEGMENTS = 32, MANIFESTS = 8, STEPS = 200, GRACE_MS = 3 };

static struct object {
    struct object_name name;
    struct buffer bytes;
} objects[MAX_OBJECTS];
static int reads;

static struct object *find(const char *name)
{
    for (int i = 0; i < MAX_OBJECTS; i++) {
        if (strcmp(objects[i].name.text, name) == 0) {
            return &objects[i];
        }
    }
    return NULL;
}

static enum status drop(struct object_store *store, const char *name, struct store_error *error)
{
    struct object *object = find(name);
    (void)store, (void)error;
    if (object != NULL) {
        buffer_free(&object->bytes);
        object->name.text[0] = '\0';
    }
    return STATUS_OK;
}

static enum status put(struct object_store *store, const char *name, struct view bytes,
                       struct store_error *error)
{
    drop(store, name, error);
    struct object *object = find("");
    ck_assert_ptr_nonnull(object);
    object->name = object_name("%s", name);
    buffer_append(&object->bytes, bytes.data, bytes.length);
    return STATUS_OK;
}

static enum status get(struct object_store *store, const char *name, struct object_range range,
                       struct buffer *out, struct store_error *error)
{
    const struct object *object = find(name);
    (void)store, (void)range;
    reads++;
    if (object == NULL) {
        return store_fail(error, STATUS_NOT_FOUND, "not found");
    }
    buffer_append(out, object->bytes.data, object->bytes.length);
    return STATUS_OK;
}

static enum status list(struct object_store *store, const char *folder,
                        struct object_listing *listing, struct store_error *error)
{
    (void)store, (void)error;
    for (int i = 0; i < MAX_OBJECTS; i++) {
        if (strncmp(objects[i].name.text, folder, strlen(folder)) == 0) {
            object_listing_add(listing, objects[i].name.text + strlen(folder));
        }
    }
    return STATUS_OK;
}

static struct object_store memory = {put, get, list, drop};

static void clear(void)
{
    for (int i = 0; i < MAX_OBJECTS; i++) {
        drop(&memory, objects[i].name.text, NULL);
    }
}

static struct remote_segment segment_of(int number)
{
    return (struct remote_segment){number, number + 1, .id = (uint64_t)number, .size_bytes = 1};
}

/* Replaces the manifest with one of random segments, and returns their bits. */
static uint32_t replace_manifest(struct backup_name *name, int step, unsigned *seed)
{
    struct partition_manifest manifest = {0};
    struct store_error error;
    uint32_t bits = 0;
    drop(&memory, object_name("p/" LAYOUT_BACKUPS "%s", name->text).text, NULL);
    *name = backup_name_new(rand_r(seed), step);
    for (int i = 0; i < SEGMENTS; i++) {
        const struct remote_segment segment = segment_of(i);
        if (rand_r(seed) % MANIFESTS == 0) {
            bits |= 1U << i;
            buffer_append(&manifest.logs[i % MANIFEST_LOGS].segments, &segment, sizeof segment);
            put(&memory, remote_segment_name("p/", &segment, "log").text, LAYOUT_NO_CONTENT, NULL);
        }
    }
    ck_assert_int_eq(partition_manifest_write(&memory, "p/", name->text, &manifest, &error),
                     STATUS_OK);
    partition_manifest_free(&manifest);
    return bits;
}

START_TEST(a_segment_stays_while_used_and_for_the_grace_period_with_two_reads_a_sweep)
{
    unsigned seed = (unsigned)_i;
    struct backup_name names[MANIFESTS] = {0};
    uint32_t bits[MANIFESTS] = {0};
    int max_reads = reads;
    int kept_until[SEGMENTS] = {0};
    struct store_error error;
    for (int now = 1; now < STEPS; now++) {
        int slot = rand_r(&seed) % MANIFESTS;
        bits[slot] = replace_manifest(&names[slot], now, &seed);
        struct object *index = find("p/" LAYOUT_BACKUPS REFERENCE_INDEX_NAME);
        bool is_rebuilt = now % 50 == 0;
        if (index != NULL && is_rebuilt) {
            index->bytes.data[(size_t)rand_r(&seed) % index->bytes.length] ^= 1;
        }
        struct sweep sweep = {{"p/"},
                              .below = INT64_MAX,
                              .max_writes = SIZE_MAX,
                              .now_ms = now,
                              .grace_ms = GRACE_MS};
        max_reads += is_rebuilt ? 1 + MANIFESTS : 2;
        ck_assert_int_eq(sweep_run(&memory, &sweep, &error), STATUS_OK);
        ck_assert(sweep.is_complete);
        sweep_free(&sweep);
        ck_assert_int_le(reads, max_reads);
        for (int i = 0; i < SEGMENTS; i++) {
            const struct remote_segment segment = segment_of(i);
            for (int m = 0; m < MANIFESTS; m++) {
                kept_until[i] = (bits[m] >> i & 1) != 0 ? now + GRACE_MS : kept_until[i];
            }
            ck_assert_int_eq(find(remote_segment_name("p/", &segment, "log").text) != NULL,
                             now <= kept_until[i]);
        }
    }
    clear();
}
END_TEST

static enum store_state state_of(const struct store_history *own, bool writes)
{
    struct history_token newest;
    struct store_error error;
    struct history_cursor cursor = {own->previous.number};
    ck_assert_int_eq(store_history_sync(&memory, "c/", &cursor,
                                        writes ? own->current : (struct history_token){0}, &newest,
                                        &error),
                     STATUS_OK);
    return store_history_compare(own, newest);
}

START_TEST(only_the_writer_of_the_newest_token_has_the_history)
{
    struct store_history own = {0};
    for (uint8_t number = 1; number < 10; number++) {
        const struct store_history snapshot = own;
        own = (struct store_history){{number, {{number}}}, own.current};
        ck_assert_int_eq(state_of(&own, false), STORE_SAME); /* a crash before the write */
        ck_assert_int_eq(state_of(&own, true), STORE_SAME);
        ck_assert_int_eq(state_of(&snapshot, false), STORE_FORKED);
    }
    ck_assert_str_eq(objects[3].name.text, ""); /* old tokens are removed */
    const struct store_history rival = {{own.current.number, {{99}}}, own.previous};
    ck_assert_int_eq(state_of(&rival, true), STORE_FORKED);
    ck_assert_int_eq(state_of(&own, false), STORE_FORKED);
    clear();
    ck_assert_int_eq(state_of(&own, false), STORE_OLDER);
}
END_TEST

START_TEST(a_listing_from_the_cursor_finds_a_newest_token_at_any_distance)
{
    const struct store_history own = {{100, {{1}}}, {99, {{2}}}};
    const int64_t numbers[] = {1, 96, 97, 98, 101, 1000000};
    const struct history_token stored = {numbers[_i], {{3}}};
    struct history_cursor cursor = {own.previous.number};
    struct history_token newest;
    struct store_error error;
    ck_assert_int_eq(store_history_sync(&memory, "c/", NULL, stored, &newest, &error), STATUS_OK);
    put(&memory, "c/" LAYOUT_HISTORY "stray", LAYOUT_NO_CONTENT, &error);
    ck_assert_int_eq(
        store_history_sync(&memory, "c/", &cursor, (struct history_token){0}, &newest, &error),
        STATUS_OK);
    ck_assert(history_token_equal(newest, stored));
    clear();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sweep");
    TCase *tests = tcase_create("sweep");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(
        tests, a_segment_stays_while_used_and_for_the_grace_period_with_two_reads_a_sweep, 0, 10);
    tcase_add_test(tests, only_the_writer_of_the_newest_token_has_the_history);
    tcase_add_loop_test(tests, a_listing_from_the_cursor_finds_a_newest_token_at_any_distance, 0,
                        6);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
