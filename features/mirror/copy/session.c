/* The clients of a mirror's thread, and its reporting. */
#include "features/mirror/copy/session.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/log.h"
#include "broker/security/node_security.h"
#include "io/problems.h"
#include "features/mirror/copy/memo.h"

enum { BACKOFF_MS = 50, BACKOFF_MAX_MS = 500 };

#define CLIENT_ID "ottla-mirror"

static int connect_local(void *context)
{
    struct mirror_host *host = context;
    return host->connect_local(host);
}

static void start_report(struct mirror_report *report)
{
    const struct losses none = {&report->arena};
    *report =
        (struct mirror_report){.losses = none, .pending = none, .warnings = none, .restarts = none};
    array_arena_init(&report->arena);
}

void mirror_session_open(struct mirror_session *session, struct mirror_host *host,
                         enum mirror_role role)
{
    const struct dial_security *dial = host->dial != NULL ? host->dial : &(struct dial_security){0};
    assert(host->mirror->state < MIRROR_PROMOTED);
    *session = (struct mirror_session){host, role, view_copy_text(host->mirror->name)};
    session->proxy = (struct client_proxy){.self = {host->address, host->port},
                                           .connect_local = connect_local,
                                           .context = host,
                                           .user = VIEW_EMPTY,
                                           .address = VIEW_EMPTY,
                                           .incarnation = host->incarnation};
    session->local = client_new(&(struct client_config){.bootstrap = {&session->proxy.self, 1},
                                                        .client_id = CLIENT_ID,
                                                        .request_timeout_ms = MIRROR_CALL_MS,
                                                        .api_timeout_ms = MIRROR_CALL_MS,
                                                        .connect_timeout_ms = MIRROR_CALL_MS,
                                                        .backoff_ms = BACKOFF_MS,
                                                        .backoff_max_ms = BACKOFF_MAX_MS,
                                                        .tls = dial->tls,
                                                        .sasl = dial->sasl,
                                                        .mechanism = dial->mechanism,
                                                        .interrupt_fd = host->interrupt_fd,
                                                        .proxy = &session->proxy});
    array_arena_init(&session->settings);
    start_report(&session->report);
}

void mirror_session_close(struct mirror_session *session)
{
    client_free(session->local);
    if (session->source != NULL) {
        client_free(session->source);
    }
    arena_free(&session->settings);
    arena_free(&session->report.arena);
    buffer_free(&session->logged);
    problems_release(session);
    free(session->name);
}

static const char *setting(struct arena *arena, struct props props, const char *key)
{
    EACH(prop, props) {
        if (strcmp(prop->key, key) == 0) {
            return text_trim(arena, prop->value);
        }
    }
    return "";
}

/* The creator of a mirror chooses its source. The broker must not send it the content of a local
 * file, or a password from its own JAAS file. */
static const char *check_secrets(struct arena *arena, struct props props)
{
    if (strncasecmp(setting(arena, props, "sasl.oauthbearer.token.endpoint.url"), "file:", 5) ==
        0) {
        return "a mirror does not read OAuth tokens from a file";
    }
    if (strncasecmp(setting(arena, props, "security.protocol"), "SASL_", 5) == 0 &&
        setting(arena, props, "sasl.jaas.config")[0] == '\0') {
        return "a SASL login needs sasl.jaas.config";
    }
    return NULL;
}

const char *mirror_open_source(struct mirror_session *session)
{
    const struct mirror_record *mirror = session->host->mirror;
    struct arena *arena = &session->settings;
    assert(mirror->state < MIRROR_PROMOTING);
    if (session->source != NULL) {
        return NULL;
    }
    arena_free(arena);
    struct props props = mirror_settings_decode(arena, mirror->settings);
    props_set(arena, &props, "bootstrap.servers", text_of(arena, mirror->source));
    if (setting(arena, props, "default.api.timeout.ms")[0] == '\0') {
        props_set(arena, &props, "default.api.timeout.ms", text_number(arena, MIRROR_CALL_MS));
    }
    struct client_config config;
    const char *error = check_secrets(arena, props);
    error = error != NULL ? error : client_config_read(arena, &props, CLIENT_ID, &config);
    if (error != NULL) {
        return error;
    }
    EACH(prop, props) {
        if (!prop->is_used && session->role == MIRROR_COORDINATOR) {
            log_warn("mirror", "Mirror %s does not use the client setting %s.", session->name,
                     prop->key);
        }
    }
    config.interrupt_fd = session->host->interrupt_fd;
    config.is_quiet = true;
    config.max_response_bytes = session->host->max_response_bytes;
    session->source = client_new(&config);
    return NULL;
}

bool mirror_sleep(const struct mirror_session *session, uint64_t wait_ms)
{
    assert(wait_ms <= INT32_MAX);
    return poll(&(struct pollfd){session->host->interrupt_fd, POLLIN}, 1, (int)wait_ms) <= 0;
}

const struct describe_mirrors_response_mirror *
mirror_describe(struct mirror_session *session, struct arena *arena, bool *is_coordinator)
{
    const struct mirror_record *mirror = session->host->mirror;
    struct describe_mirrors_response response;
    if (!client_request(session->local, TO_ANY, API_DESCRIBE_MIRRORS,
                        &(struct describe_mirrors_request){mirror->name}, arena, &response) ||
        response.mirrors_count != 1 || !uuid_equal(response.mirrors->revision, mirror->revision)) {
        return NULL;
    }
    *is_coordinator = response.is_coordinator;
    return response.mirrors;
}

bool mirror_update(struct mirror_session *session, struct update_mirror_request request,
                   struct arena *arena, struct update_mirror_response *response)
{
    assert(request.topic.data != NULL && request.stop_reason.data != NULL);
    request.name = session->host->mirror->name;
    request.revision = session->host->mirror->revision;
    return client_request(session->local, TO_ANY, API_UPDATE_MIRROR, &request, arena, response) &&
           client_check(session->local, response->error_code, response->error_message);
}

bool mirror_stop_topic(struct mirror_session *session,
                       const struct describe_mirrors_response_topic *topic, const char *reason)
{
    const struct update_mirror_request request = {.update = MIRROR_STOP_TOPIC,
                                                  .topic = topic->name,
                                                  .topic_id = topic->topic_id,
                                                  .stop_reason = view_text(reason)};
    struct update_mirror_response response;
    bool is_stopped = mirror_update(session, request, &session->report.arena, &response);
    if (is_stopped) {
        log_error("mirror", "Mirror %s stopped copying %.*s. %s", session->name,
                  VIEW_PRINT(topic->name), reason);
    }
    return is_stopped;
}

enum identity mirror_topic_identity(const struct describe_mirrors_response_topic *local,
                                    const struct topic_info *source)
{
    return identity_of_uuid(local->source_topic_id, source->id);
}

struct view mirror_source_id(struct mirror_session *session, struct arena *arena)
{
    struct cluster_info cluster;
    bool has_id = client_cluster(session->source, arena, &cluster) && cluster.id != NULL;
    return has_id ? arena_format(arena, "%.*s", MIRROR_SOURCE_ID_MAX_BYTES, cluster.id)
                  : VIEW_EMPTY;
}

bool mirror_problem(struct mirror_session *session, const char *topic, const char *action,
                    const char *cause)
{
    struct mirror_report *report = &session->report;
    assert(action != NULL);
    if (report->problems_count < MIRROR_MAX_PROBLEMS) {
        *ADMIN_PUSH(&report->arena, report->problems) = (struct describe_mirrors_response_problem){
            topic != NULL ? arena_format(&report->arena, "%.249s", topic) : VIEW_NULL,
            arena_format(&report->arena, "%.500s%s%.1000s", action, cause != NULL ? ": " : "",
                         cause != NULL ? cause : "")};
    }
    return false;
}

void mirror_publish(struct mirror_session *session)
{
    if (!mirror_sleep(session, 0)) {
        return; /* the interrupt has caused the problems */
    }
    struct buffer logged = {0};
    EACH_FIELD(problem, session->report.problems) {
        int64_t hash = (int64_t)memo_hash(memo_hash(0, problem->topic), problem->message);
        bool has_topic = problem->topic.data != NULL;
        problem_find(
            PROBLEM_MIRROR_PROBLEM,
            ABOUT(session, view_text(session->name), .topic = problem->topic, .number = hash),
            "Mirror %s has a problem%s%s. %.*s", session->name, has_topic ? " with " : "",
            has_topic ? (const char *)problem->topic.data : "", VIEW_PRINT(problem->message));
    }
    problems_end_pass(session);
    EACH(warning, session->report.warnings) {
        memo_add(&logged, memo_hash(0, *warning));
        if (!memo_has(&session->logged, memo_hash(0, *warning))) {
            log_warn("mirror", "Mirror %s: %.*s", session->name, VIEW_PRINT(*warning));
        }
    }
    memo_replace(&session->logged, &logged);
    session->host->publish(session->host, session->role, session->report);
    start_report(&session->report);
}
