/* ZooKeeper is only read, so Kafka finds it unchanged after an undo. A stack may start it together
 * with the broker, so each request is retried for zookeeper.connection.timeout.ms. */
#include "cli/takeover/zookeeper_mode.h"

#include <assert.h>
#include <string.h>

#include "broker/config/describe.h"
#include "broker/config/topic_name.h"
#include "broker/config/value.h"
#include "cli/takeover/znodes.h"
#include "client/zookeeper/jaas_login.h"
#include "io/clock.h"
#include "io/random.h"

enum { DEFAULT_TIMEOUT_MS = 18000, RETRY_MS = 200 };

struct connection {
    struct zookeeper *session;
    int32_t timeout_ms;
};

static bool retries(const struct connection *connection, uint64_t started_ms)
{
    assert(connection->timeout_ms >= 0);
    return (clock_monotonic_ms() - started_ms < (uint64_t)connection->timeout_ms &&
            zookeeper_wait(connection->session, RETRY_MS)) ||
           TAKEOVER_FAIL("Cannot read Kafka's metadata from ZooKeeper: %s.",
                         connection->session->failure.message);
}

static bool get_node(void *context, const char *path, struct arena *arena, struct view *data)
{
    const struct connection *connection = context;
    uint64_t started_ms = clock_monotonic_ms();
    path = text_format(arena, "%s%s", connection->session->chroot, path);
    while (!zookeeper_get(connection->session, path, arena, data)) {
        if (!retries(connection, started_ms)) {
            return false;
        }
    }
    return true;
}

static bool list_node(void *context, const char *path, struct arena *arena, struct strings *names)
{
    const struct connection *connection = context;
    uint64_t started_ms = clock_monotonic_ms();
    path = text_format(arena, "%s%s", connection->session->chroot, path);
    while (!zookeeper_list(connection->session, path, arena, names)) {
        *names = (struct strings){0};
        if (!retries(connection, started_ms)) {
            return false;
        }
    }
    return true;
}

static bool open_session(const struct catalog *catalog, struct connection *connection)
{
    struct arena *arena = catalog->arena;
    struct props props = {0};
    struct view name;
    struct view value;
    for (int i = 0; config_extra_at(catalog->config, i, &name, &value); i++) {
        props_set(arena, &props, text_of(arena, name), text_of(arena, config_trim(value)));
    }
    const char *connect = props_take(&props, "zookeeper.connect");
    if (connect == NULL || connect[0] == '\0') {
        return TAKEOVER_FAIL("This Kafka ran with ZooKeeper, but zookeeper.connect is not set.");
    }
    const char *error = zookeeper_open(arena, connect, &props, connection->session);
    zookeeper_take_jaas_login(arena, connection->session);
    if (error == NULL) {
        error = props_take_int(arena, &props, "zookeeper.connection.timeout.ms", 0,
                               &connection->timeout_ms);
    }
    return error == NULL || TAKEOVER_FAIL("%s.", error);
}

static bool read_cluster(struct catalog *catalog, struct connection *connection)
{
    const struct znode_source source = {get_node, list_node, connection};
    const char *id = NULL;
    if (!znodes_read(&source, config_bool(catalog->config, CONFIG_DELETE_TOPIC_ENABLE),
                     catalog->arena, &catalog->metadata, &id)) {
        return false;
    }
    if (id == NULL) {
        return TAKEOVER_FAIL("ZooKeeper has no Kafka cluster at %s/.", connection->session->chroot);
    }
    if (catalog->cluster_id != NULL && strcmp(catalog->cluster_id, id) != 0) {
        return TAKEOVER_FAIL("ZooKeeper has cluster %s, but the data is that of cluster %s.", id,
                             catalog->cluster_id);
    }
    catalog->cluster_id = id;
    return true;
}

static bool set_config(struct catalog *catalog, const char *topic, const char *key,
                       const char *value)
{
    const struct config_record record = {CONFIG_RESOURCE_TOPIC, view_text(topic), view_text(key),
                                         view_text(value)};
    return kafka_metadata_apply(&catalog->metadata, &config_record_type, &record);
}

static bool add_topic(struct catalog *catalog, const char *name, struct uuid id)
{
    const struct topic_record topic = {view_text(name), id};
    return kafka_metadata_apply(&catalog->metadata, &topic_record_type, &topic) &&
           (topic_is_internal(topic.name) ||
            (set_config(catalog, name, "cleanup.policy", "delete") &&
             set_config(catalog, name, "retention.ms", "-1") &&
             set_config(catalog, name, "retention.bytes", "-1")));
}

struct found_partition {
    const char *topic;
    int32_t number;
    struct uuid topic_id;
};

/* Within a topic, a folder without a topic id comes last. */
static int compare_found(const void *one, const void *other)
{
    const struct found_partition *a = one;
    const struct found_partition *b = other;
    int order = strcmp(a->topic, b->topic);
    return order != 0 ? order : memcmp(&b->topic_id, &a->topic_id, sizeof a->topic_id);
}

static bool read_folders(struct catalog *catalog)
{
    struct {
        struct found_partition *items;
        int32_t count;
    } found = {0};
    EACH(dir, catalog->dirs) {
        EACH(folder, dir->folders) {
            struct uuid id;
            const struct path path = files_join(dir->path, folder->name);
            if (!files_check(log_dir_topic_id(path.text, &id), "read", path.text)) {
                return false;
            }
            *ARRAY_PUSH(catalog->arena, found) =
                (struct found_partition){folder->topic, folder->partition, id};
        }
    }
    ARRAY_SORT(found, compare_found);
    struct partition_record partition = partition_record_default;
    partition.replicas = &catalog->kafka_node_id;
    partition.replicas_count = 1;
    EACH(one, found) {
        if (one == found.items || strcmp(one[-1].topic, one->topic) != 0) {
            partition.topic_id = uuid_is_zero(one->topic_id) ? random_uuid() : one->topic_id;
            if (!add_topic(catalog, one->topic, partition.topic_id)) {
                return TAKEOVER_FAIL("Topic %s has the id of another topic.", one->topic);
            }
        }
        partition.partition_id = one->number;
        bool is_applied =
            kafka_metadata_apply(&catalog->metadata, &partition_record_type, &partition);
        assert(is_applied);
    }
    log_warn(TAKEOVER_LOG,
             "ZooKeeper is not read: topics get unlimited retention and no compaction, "
             "and there are no dynamic broker configs, ACLs, SCRAM users or quotas.");
    return true;
}

bool zookeeper_mode_read(struct catalog *catalog, struct zookeeper *session, int32_t timeout_ms)
{
    assert(catalog->dirs.items[0].uses_zookeeper);
    if (config_bool(catalog->config, CONFIG_OTTLA_TAKEOVER_WITHOUT_ZOOKEEPER)) {
        return read_folders(catalog);
    }
    struct zookeeper own = {.socket.fd = -1};
    struct connection connection = {session != NULL ? session : &own,
                                    session != NULL ? timeout_ms : DEFAULT_TIMEOUT_MS};
    bool is_read = (session != NULL || open_session(catalog, &connection)) &&
                   read_cluster(catalog, &connection);
    zookeeper_close(&own);
    return is_read ||
           TAKEOVER_FAIL(
               "Only Kafka's ZooKeeper has the topics' retention and cleanup.policy, and "
               "defaults could delete data. Run that ZooKeeper at zookeeper.connect, or set "
               "ottla.takeover.without.zookeeper=true to take the topics over with "
               "unlimited retention, and without ACLs, SCRAM users and quotas.");
}
