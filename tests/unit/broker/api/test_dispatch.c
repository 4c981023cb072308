/* The table of services is sorted, and each key in it is one that the protocol knows. */
#include "broker/api/dispatch.h"

#include "broker/node.h"
#include "features/all.h"
#include "messages/api_keys.h"
#include "protocol/api_table.h"
#include "tests/unit/runner.h"

static const struct node_feature *const features[] = {
    &backup_feature, &balance_feature, &mirror_feature, &mqtt_feature, &queues_feature};
static const struct broker broker = {.features = {features, sizeof features / sizeof(void *)}};

static void check_row(const struct service *row)
{
    int16_t key = row->key;
    ck_assert(service_find(&broker, key) == row || service_find_inside(&broker, key) == row);
    ck_assert_ptr_nonnull(api_find(key));
    ck_assert_int_eq(api_find(key)->first_advertised_version < 0,
                     api_is_private(key) || !service_for_brokers(&broker, key));
    ck_assert(row->refuse == NULL || service_find_inside(&broker, key) != NULL);
    ck_assert_int_ge(row->access.kind, ACCESS_OPEN);
    ck_assert_int_eq(row->access.kind == ACCESS_OPEN,
                     key == API_API_VERSIONS || key == API_SASL_HANDSHAKE ||
                         key == API_SASL_AUTHENTICATE);
    ck_assert(!api_is_for_peers(key) ||
              (row->access.kind == ACCESS_WHOLE && row->access.operation == ACL_CLUSTER_ACTION));
}

START_TEST(every_service_is_found_by_its_key)
{
    size_t count;
    const struct service *services = service_table(&count);
    ck_assert_uint_gt(count, 20);
    for (size_t i = 0; i < count; i++) {
        check_row(&services[i]);
        ck_assert(i == 0 || services[i - 1].key < services[i].key);
    }
    EACH_FEATURE(feature, &broker, services) {
        for (const struct service *row = feature->services; row->handle != NULL; row++) {
            check_row(row);
            ck_assert_ptr_null(service_find(&(struct broker){0}, row->key));
        }
    }
}
END_TEST

START_TEST(what_changes_the_metadata_is_passed_on)
{
    ck_assert_ptr_nonnull(service_find(&broker, API_ALTER_CONFIGS)->refuse);
    ck_assert_ptr_nonnull(service_find(&broker, API_INCREMENTAL_ALTER_CONFIGS)->refuse);
    ck_assert_ptr_nonnull(service_find(&broker, API_ALTER_PARTITION_REASSIGNMENTS)->refuse);
    ck_assert_ptr_nonnull(service_find_inside(&broker, API_PEER_MOVED));
    ck_assert_ptr_nonnull(service_find_inside(&broker, API_PEER_TRANSFER));
    ck_assert_ptr_null(service_find_inside(&broker, API_ELECT_LEADERS));
    ck_assert_ptr_null(service_find(&broker, API_PEER_MOVED));
}
END_TEST

START_TEST(what_is_not_served_is_not_found)
{
    ck_assert_ptr_null(service_find(&broker, API_VOTE));
    ck_assert_ptr_null(service_find(&broker, -1));
    ck_assert_ptr_null(service_find(&broker, INT16_MAX));
}
END_TEST

START_TEST(controllers_serve_who_asks_where_it_is_and_other_nodes)
{
    ck_assert(service_for_controllers(&broker, API_API_VERSIONS));
    ck_assert(service_for_controllers(&broker, API_DESCRIBE_CLUSTER));
    ck_assert(service_for_controllers(&broker, API_DESCRIBE_QUORUM));
    ck_assert(service_for_controllers(&broker, API_UNREGISTER_BROKER));
    ck_assert(service_for_controllers(&broker, API_PEER_RAFT));
    ck_assert(service_for_controllers(&broker, API_DESCRIBE_CONFIGS));
    ck_assert(service_for_controllers(&broker, API_ALTER_CONFIGS));
    ck_assert(service_for_controllers(&broker, API_INCREMENTAL_ALTER_CONFIGS));
    ck_assert(service_for_controllers(&broker, API_ELECT_LEADERS));
    ck_assert(service_for_controllers(&broker, API_ALTER_PARTITION_REASSIGNMENTS));
    ck_assert(service_for_controllers(&broker, API_LIST_PARTITION_REASSIGNMENTS));
    ck_assert(!service_for_controllers(&broker, API_METADATA));
    ck_assert(!service_for_controllers(&broker, API_PRODUCE));
    ck_assert(service_for_controllers(&broker, API_UPDATE_RAFT_VOTER));
    ck_assert(!service_for_brokers(&broker, API_UPDATE_RAFT_VOTER));
    ck_assert(service_for_brokers(&broker, API_ADD_RAFT_VOTER));
    ck_assert(service_for_brokers(&broker, API_PEER_RAFT));
    ck_assert_int_eq(service_last_version(api_find(API_UPDATE_RAFT_VOTER)), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("service");
    TCase *tests = tcase_create("service");
    tcase_add_test(tests, every_service_is_found_by_its_key);
    tcase_add_test(tests, controllers_serve_who_asks_where_it_is_and_other_nodes);
    tcase_add_test(tests, what_changes_the_metadata_is_passed_on);
    tcase_add_test(tests, what_is_not_served_is_not_found);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
