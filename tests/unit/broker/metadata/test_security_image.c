/* The security tables against a model: a shared image never changes, and a snapshot has it all. */
#include "broker/metadata/security_image.h"

#include <check.h>
#include <string.h>

#include "messages/ottla_records.h"
#include "tests/unit/broker/controller/world.h"
#include "tests/unit/runner.h"

enum { USERS = 26 };

static const char letters[] = "abcdefghijklmnopqrstuvwxyz";

static struct view name_of(size_t user)
{
    return (struct view){(const uint8_t *)&letters[user], 1};
}

/* `model` has each user's iterations, or 0. */
static void check_users(const struct security_image *image, const int32_t model[USERS])
{
    size_t index = 0;
    for (size_t user = 0; user < USERS; user++) {
        const struct user_scram_credential_record key = {.name = name_of(user), .mechanism = 1};
        const struct user_scram_credential_record *found =
            record_table_find(image->credentials, &key);
        ck_assert_int_eq(found != NULL ? found->iterations : 0, model[user]);
        ck_assert(found == NULL || found == record_table_at(image->credentials, index++));
    }
    ck_assert_uint_eq(record_table_count(image->credentials), index);
}

START_TEST(a_shared_image_keeps_its_records)
{
    struct security_image image = {0};
    struct security_image shared = {0};
    int32_t model[USERS] = {0};
    int32_t shared_model[USERS] = {0};
    uint32_t state = 19;
    for (int32_t round = 1; round < 3000; round++) {
        state = state * 1664525 + 1013904223;
        size_t user = (state >> 16) % USERS;
        model[user] = (state >> 8) % 3 != 0 ? round : 0;
        const struct user_scram_credential_record put = {name_of(user), 1,          VIEW_EMPTY,
                                                         VIEW_EMPTY,    VIEW_EMPTY, round};
        const struct remove_user_scram_credential_record removal = {name_of(user), 1};
        if (model[user] != 0) {
            security_image_apply(&image, &user_scram_credential_record_type, &put);
        } else {
            security_image_apply(&image, &remove_user_scram_credential_record_type, &removal);
        }
        check_users(&image, model);
        check_users(&shared, shared_model);
        if (state >> 29 == 0) {
            security_image_free(&shared);
            shared = security_image_share(&image);
            memcpy(shared_model, model, sizeof model);
        }
    }
    security_image_free(&image);
    security_image_free(&shared);
}
END_TEST

START_TEST(a_snapshot_has_every_table)
{
    struct world world;
    struct world copy;
    struct view renewer = VIEW_LITERAL("User:bob");
    struct client_quota_record_entity_data entities[] = {{VIEW_LITERAL("user"), VIEW_NULL},
                                                         {VIEW_LITERAL("user"), VIEW_EMPTY}};
    struct access_control_entry_record acl = {{{1}}, 2, renewer, 3, renewer, renewer, 3, 3};
    world_start(&world, NO_SETTINGS);
    world_start(&copy, NO_SETTINGS);
    record_list_add(&world.records, &access_control_entry_record_type, 0, &acl);
    acl.id.bytes[0] = 2; /* the same ACL again replaces it */
    record_list_add(&world.records, &access_control_entry_record_type, 0, &acl);
    record_list_add(&world.records, &user_scram_credential_record_type, 0,
                    &(struct user_scram_credential_record){renewer, 1, renewer, renewer, renewer});
    record_list_add(&world.records, &delegation_token_record_type, 0,
                    &(struct delegation_token_record){.owner = renewer,
                                                      .requester = renewer,
                                                      .renewers = &renewer,
                                                      .renewers_count = 1,
                                                      .token_id = renewer});
    for (int i = 0; i < 2; i++) {
        record_list_add(&world.records, &client_quota_record_type, 0,
                        &(struct client_quota_record){&entities[i], 1, renewer, 1.0, false});
    }
    world_commit(&world);
    ck_assert(world.changes.brokers_changed);
    image_snapshot(world.image, &copy.records);
    world_stop(&world);
    world_commit(&copy);
    const struct security_image *image = image_security(copy.image);
    ck_assert_uint_eq(record_table_count(image->acls), 1);
    ck_assert_ptr_nonnull(record_table_find(image->acls_by_id, &acl));
    ck_assert_uint_eq(record_table_count(image->credentials), 1);
    ck_assert_uint_eq(record_table_count(image->quotas), 2);
    const struct delegation_token_record *token = record_table_at(image->tokens, 0);
    ck_assert(view_equal(token->renewers[0], renewer));
    world_stop(&copy);
}
END_TEST

enum { MODEL_KEYS = 2000 };

static int compare_ids(const void *record, const void *other)
{
    return ((const struct remove_voter_record *)record)->voter_id -
           ((const struct remove_voter_record *)other)->voter_id;
}

static void matches_model(const struct record_table *table, const bool *model)
{
    size_t index = 0;
    bool is_same = true;
    for (int32_t id = 0; id < MODEL_KEYS; id++) {
        const struct remove_voter_record key = {id};
        is_same &= record_table_lower_bound(table, &key) == index &&
                   (record_table_find(table, &key) != NULL) == model[id];
        index += model[id] ? 1 : 0;
    }
    ck_assert(is_same && record_table_count(table) == index);
}

/* The table fills and drains in turn, so chunks split and vanish while an older table has them. */
START_TEST(a_large_table_and_its_shared_past_follow_a_model)
{
    static const struct record_order order = {&remove_voter_record_type, compare_ids};
    struct record_table *table = NULL;
    bool model[MODEL_KEYS] = {false};
    bool past_model[MODEL_KEYS];
    uint64_t state = 29;
    for (int round = 0; round < 80; round++) {
        struct record_table *past = record_table_ref(table);
        memcpy(past_model, model, sizeof model);
        for (int step = 0; step < 1000; step++) {
            state = state * 6364136223846793005U + 1442695040888963407U;
            const struct remove_voter_record key = {(int32_t)((state >> 33) % MODEL_KEYS)};
            model[key.voter_id] = round % 20 < 6;
            if (model[key.voter_id]) {
                record_table_put(&table, &order, &key);
            } else {
                record_table_remove(&table, &key);
            }
        }
        matches_model(table, model);
        matches_model(past, past_model);
        record_table_unref(past);
    }
    record_table_unref(table);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("security_image");
    TCase *tests = tcase_create("security_image");
    tcase_add_test(tests, a_shared_image_keeps_its_records);
    tcase_add_test(tests, a_snapshot_has_every_table);
    tcase_add_test(tests, a_large_table_and_its_shared_past_follow_a_model);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
