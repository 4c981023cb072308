/* The broker's ready callback runs on a shard and must not block, so a thread creates the topics,
 * as a client. Without topics there is no thread. */
#include "cli/container/startup.h"

#include <assert.h>
#include <pthread.h>
#include <semaphore.h>
#include <time.h>

#include "base/log.h"
#include "broker/config/endpoint.h"
#include "broker/quorum/early_question.h"
#include "broker/server/broker.h"
#include "broker/security/node_security.h"
#include "cli/services.h"
#include "services/mirror/service.h"
#include "cli/container/health.h"
#include "cli/container/topic_list.h"
#include "cli/container/variables.h"
#include "cli/container/zookeeper/presence.h"
#include "messages/api_keys.h"
#include "messages/errors.h"

enum {
    CREATE_TOPICS_VERSION = 7,
    CREATE_TIMEOUT_MS = 1500, /* below the time that early_question_ask waits */
    RETRIES = 600,            /* one a second, for brokers that start later */
};

struct startup {
    int health_file;
    int32_t node_id;
    bool in_cluster;
    struct early_target own;    /* for creating topics; the hosts are in the arena */
    struct early_target health; /* for the health check, which has no credentials */
    bool is_health_secured;
    struct arena arena;
    struct create_topics_request pending;
    pthread_t thread;
    bool has_thread;
    sem_t stop;
    struct member *member;
    struct presence *presence;
};

/* Testcontainers and shell scripts wait for one of these phrases of Kafka's, at any log level. */
static void announce(const struct startup *startup)
{
    const char *more = variable(VARIABLE_READY_TEXT);
    assert(startup->health.port != 0);
    health_publish(startup->health_file, startup->health.host, startup->health.port,
                   startup->is_health_secured);
    log_write(LOG_INFO, PLAN_LOG,
              "Ready. For scripts that wait for Kafka's log: Transitioning "
              "from RECOVERY to RUNNING; Kafka Server started; [KafkaServer id=%d] started "
              "(kafka.server.KafkaServer)%s%s",
              startup->node_id, more != NULL ? "; " : "", more != NULL ? more : "");
}

/* Whether the topic is settled, as created or as impossible to create. */
static bool is_settled(const struct startup *startup,
                       const struct create_topics_response_creatable_topic_result *result,
                       int attempt)
{
    int16_t code = result->error_code;
    if (code == KAFKA_NONE || code == KAFKA_TOPIC_ALREADY_EXISTS) {
        return true;
    }
    bool may_pass = kafka_error_is_retriable(code) ||
                    (code == KAFKA_INVALID_REPLICATION_FACTOR && startup->in_cluster);
    if (!may_pass || attempt == 0) {
        log_at(may_pass ? LOG_WARN : LOG_ERROR, PLAN_LOG,
               "KAFKA_CREATE_TOPICS: cannot create %.*s%s: %s: %.*s", VIEW_PRINT(result->name),
               may_pass ? " yet, retrying" : "", kafka_error_name(code),
               VIEW_PRINT(result->error_message));
    }
    return !may_pass;
}

static void remove_topic(struct create_topics_request *request, struct view name)
{
    for (int32_t i = 0; i < request->topics_count; i++) {
        if (view_equal(request->topics[i].name, name)) {
            request->topics[i] = request->topics[--request->topics_count];
            return;
        }
    }
}

static void request_topics(struct startup *startup, int attempt)
{
    const struct early_question question = {API_CREATE_TOPICS, CREATE_TOPICS_VERSION,
                                            &create_topics_request_type, &startup->pending};
    struct create_topics_response response = create_topics_response_default;
    struct buffer bytes = {0};
    struct view body = VIEW_NULL;
    struct arena arena;
    assert(startup->pending.topics_count > 0);
    arena_init(&arena, SIZE_MAX / 2);
    if (early_question_ask(&question, &startup->own, &bytes, &body) &&
        message_decode(&create_topics_response_type, CREATE_TOPICS_VERSION, &body, &arena,
                       &response) == STATUS_OK) {
        for (int32_t i = 0; i < response.topics_count; i++) {
            if (is_settled(startup, &response.topics[i], attempt)) {
                remove_topic(&startup->pending, response.topics[i].name);
            }
        }
    }
    arena_free(&arena);
    buffer_free(&bytes);
}

static bool is_stopped_within_a_second(struct startup *startup)
{
    struct timespec deadline;
    clock_gettime(CLOCK_MONOTONIC, &deadline);
    deadline.tv_sec++;
    return sem_clockwait(&startup->stop, CLOCK_MONOTONIC, &deadline) == 0;
}

/* The broker is announced after the first attempt: other brokers may wait for its health. */
static void *create_topics(void *context)
{
    struct startup *startup = context;
    request_topics(startup, 0);
    announce(startup);
    for (int attempt = 1; startup->pending.topics_count > 0; attempt++) {
        if (attempt > RETRIES) {
            log_error(PLAN_LOG, "KAFKA_CREATE_TOPICS: giving up on %d topics, such as %.*s.",
                      startup->pending.topics_count, VIEW_PRINT(startup->pending.topics[0].name));
        }
        if (attempt > RETRIES || is_stopped_within_a_second(startup)) {
            break;
        }
        request_topics(startup, attempt);
    }
    return NULL;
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
static const struct listener *health_listener(const struct listeners *listeners,
                                              const struct listener *own)
{
    for (int i = 0; i < listeners->count && own->security != NULL; i++) {
        if (listeners->items[i].security == NULL && !listeners->items[i].is_controller) {
            return &listeners->items[i];
        }
    }
    return own;
}

static void on_ready(void *context, const struct broker *broker)
{
    struct startup *startup = context;
    const struct listener *listener = listeners_inter_broker(&broker->listeners);
    assert(broker->listeners.count > 0 && !startup->has_thread);
    listener = listener != NULL ? listener : &broker->listeners.items[0];
    const struct listener *health = health_listener(&broker->listeners, listener);
    startup->health = target_of(startup, health);
    startup->is_health_secured = health->security != NULL;
    startup->own = target_of(startup, listener);
    startup->node_id = broker->node_id;
    startup->in_cluster = broker->in_cluster;
    presence_ready(startup->presence, broker->security, listener, startup->own);
    if (startup->pending.topics_count > 0) {
        startup->own.dial =
            node_security_dial(broker->security, listener->name, listener->protocol);
        startup->has_thread = pthread_create(&startup->thread, NULL, create_topics, startup) == 0;
        if (startup->has_thread) {
            return;
        }
        log_error(PLAN_LOG, "KAFKA_CREATE_TOPICS: cannot start a thread; no topic is created.");
    }
    announce(startup);
}

static void on_starting(void *context)
{
    struct startup *startup = context;
    startup->presence = startup->member != NULL ? presence_start(startup->member) : NULL;
}

static void on_stopped(void *context)
{
    struct startup *startup = context;
    presence_unready(startup->presence);
    if (startup->has_thread) {
        sem_post(&startup->stop);
        pthread_join(startup->thread, NULL);
        (void)sem_trywait(&startup->stop); /* the thread may have ended without taking it */
        startup->has_thread = false;
    }
    health_withdraw(startup->health_file);
}

int startup_run_broker(const struct config *config, int health_file, struct member *member)
{
    struct startup startup = {.health_file = health_file, .member = member};
    const char *list = config_has_role(config, "broker") ? variable(VARIABLE_TOPICS) : NULL;
    const char *separators = variable(VARIABLE_TOPICS_SEPARATOR);
    arena_init(&startup.arena, SIZE_MAX / 2); /* the kernel bounds a variable */
    enum status status =
        topic_list_parse(list != NULL ? list : "", separators != NULL ? separators : ",",
                         &startup.arena, &startup.pending);
    assert(status == STATUS_OK);
    startup.pending.timeout_ms = CREATE_TIMEOUT_MS;
    sem_init(&startup.stop, 0, 0);
    const struct ready_listener listener = {on_ready, on_stopped, &startup, on_starting};
    int code = broker_run(config, &listener, &node_services, &mirror_service);
    code = presence_stop(startup.presence) ? code : 1;
    sem_destroy(&startup.stop);
    arena_free(&startup.arena);
    return code;
}
