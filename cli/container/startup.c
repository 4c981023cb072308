/* cli/init/ applies the manifest, and holds back the ready callback meanwhile. */
#include "cli/container/startup.h"

#include <assert.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/net/proxy/reader.h"
#include "broker/quorum/early_question.h"
#include "broker/security/credentials.h"
#include "broker/security/node_security.h"
#include "cli/container/health.h"
#include "cli/container/topic_list.h"
#include "cli/container/variables.h"
#include "cli/container/zookeeper/presence.h"
#include "cli/init/declarations.h"
#include "cli/init/provisioner.h"
#include "client/provision/manifest_files.h"

#define INIT_FOLDER "/docker-entrypoint-initdb.d"

struct startup {
    const struct plan *plan;
    int health_file;
    int32_t node_id;
    struct early_target health; /* for the health check, which has no credentials */
    bool is_health_secured;
    struct arena arena;
    struct member *member;
    struct presence *presence;
};

/* Testcontainers and shell scripts wait for one of these phrases of Kafka's, at any log level. */
static void announce(const struct startup *startup)
{
    assert(startup->health.port != 0);
    health_publish(startup->health_file, startup->health.host, startup->health.port,
                   startup->is_health_secured);
    log_write(LOG_INFO, PLAN_LOG,
              "Ready. For scripts that wait for Kafka's log: Transitioning "
              "from RECOVERY to RUNNING; Kafka Server started; [KafkaServer id=%d] started "
              "(kafka.server.KafkaServer)%s",
              startup->node_id,
              startup->plan->redpanda != REDPANDA_ADMIN_OFF
                  ? "; Started Kafka API server; Successfully started Redpanda!"
                  : "");
}

static struct early_target target_of(struct startup *startup, const struct listener *listener)
{
    bool is_everywhere = listener->host.length == 0 || host_is_wildcard(listener->host);
    return (struct early_target){.host = is_everywhere
                                             ? VIEW_LITERAL("localhost")
                                             : arena_copy(&startup->arena, listener->host),
                                 .port = listener->port,
                                 .is_this_node = true};
}

/* A plain broker listener if `own` is secured and there is one. */
static const struct listener *health_listener(const struct broker *broker,
                                              const struct listener *own)
{
    const struct listeners *listeners = &broker->listeners;
    for (int i = 0; i < listeners->count && own->security != NULL; i++) {
        if (listeners->items[i].security == NULL && !listeners->items[i].is_controller &&
            !proxy_is_expected(broker->config, listeners->items[i].name)) {
            return &listeners->items[i];
        }
    }
    return own;
}

static void on_ready(void *context, const struct broker *broker)
{
    struct startup *startup = context;
    const struct listener *listener = listeners_inter_broker(&broker->listeners);
    assert(broker->listeners.count > 0);
    listener = listener != NULL ? listener : &broker->listeners.items[0];
    const struct listener *health = health_listener(broker, listener);
    startup->health = target_of(startup, health);
    startup->is_health_secured = health->security != NULL;
    startup->node_id = broker->node_id;
    presence_ready(startup->presence, broker->security, listener, target_of(startup, listener));
    if (startup->plan->redpanda == REDPANDA_ADMIN_OPEN &&
        credentials_user_exists(node_security_credentials(broker->security),
                                VIEW_LITERAL(REDPANDA_ADMIN_USER))) {
        log_info("redpanda", "As in Redpanda, anyone who reaches the admin port can create users "
                             "without a login. Set admin_api_require_auth to close it.");
    }
    announce(startup);
}

static void on_starting(void *context)
{
    struct startup *startup = context;
    startup->presence = startup->member != NULL ? presence_start(startup->member) : NULL;
}

/* apache/kafka uses no volume unless log.dirs names it. Its stacks therefore start afresh after
 * `down` and `up`, also if only their brokers have volumes. */
static void on_created(void *context, struct broker *broker)
{
    const struct plan *plan = ((const struct startup *)context)->plan;
    broker->joins_new_quorum = plan->is_chosen && !plan->is_inherited && !plan->is_bitnami &&
                               !config_has_role(broker->config, "controller") &&
                               !plan_is_given(broker->config, CONFIG_OTTLA_JOURNAL_DIRS) &&
                               !plan_is_given(broker->config, CONFIG_OTTLA_REMOTE_URL);
}

static void on_stopped(void *context)
{
    struct startup *startup = context;
    presence_unready(startup->presence);
    health_withdraw(startup->health_file);
}

/* A file's declaration of the same topic wins. */
static void add_listed_topics(struct manifest *manifest, const char *list)
{
    struct arena *arena = manifest->arena;
    const char *separators = variable(VARIABLE_TOPICS_SEPARATOR);
    int32_t declared = manifest->topics.count;
    struct create_topics_request request;
    enum status status =
        topic_list_parse(list, separators != NULL ? separators : ",", arena, &request);
    assert(status == STATUS_OK); /* the arena has no limit */
    EACH_FIELD(listed, request.topics) {
        struct manifest_topic topic = {text_of(arena, listed->name), "KAFKA_CREATE_TOPICS",
                                       listed->num_partitions, listed->replication_factor,
                                       .is_optional = true};
        EACH_FIELD(setting, listed->configs) {
            props_set(arena, &topic.config, text_of(arena, setting->name),
                      text_of(arena, setting->value));
        }
        if (array_find_name(manifest->topics.items, declared, sizeof topic, topic.name) == NULL) {
            *ARRAY_PUSH(arena, manifest->topics) = topic;
        } else {
            log_warn(PLAN_LOG, "KAFKA_CREATE_TOPICS: skipping %s, which an init file declares.",
                     topic.name);
        }
    }
    ARRAY_SORT(manifest->topics, array_compare_names);
}

bool startup_load_manifest(struct plan *plan, const struct config *config,
                           struct manifest *manifest)
{
    const char *folder = plan_text(plan, "%s" INIT_FOLDER, plan->root);
    bool is_broker = config_has_role(config, "broker");
    *manifest = manifest_new(&plan->arena);
    /* The key replaces the folder. */
    if (is_broker && config_origin(config, CONFIG_OTTLA_INIT_FILE) == CONFIG_ORIGIN_DEFAULT) {
        manifest_load_directory(manifest, folder);
    }
    if (!declarations_load(manifest, config)) {
        return false;
    }
    if (is_broker && variable(VARIABLE_TOPICS) != NULL) {
        add_listed_topics(manifest, variable(VARIABLE_TOPICS));
    }
    return true;
}

int startup_run_broker(const struct plan *plan, const struct config *config,
                       const struct manifest *manifest, int health_file, struct member *member)
{
    struct startup startup = {.plan = plan, .health_file = health_file, .member = member};
    array_arena_init(&startup.arena);
    const struct ready_listener listener = {on_ready, on_stopped, &startup, on_starting,
                                            on_created};
    int code = provisioner_run_broker(
        config, &(struct provisioning){manifest, .redpanda = plan->redpanda}, &listener);
    code = presence_stop(startup.presence) ? code : 1;
    arena_free(&startup.arena);
    return code;
}
