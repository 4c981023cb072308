/* From the stack's settings to a member, and from the member to the broker's settings. */
#include "cli/container/zookeeper/meeting.h"

#include <assert.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/log.h"
#include "broker/config/listeners.h"
#include "broker/config/value.h"
#include "broker/quorum/quorum_file.h"
#include "cli/container/rules.h"
#include "cli/container/zookeeper/registration.h"
#include "cli/format.h"
#include "client/admin/users.h"
#include "client/util/interrupt.h"
#include "client/zookeeper/jaas_login.h"
#include "client/zookeeper/relay.h"
#include "io/clock.h"
#include "io/file.h"
#include "io/random.h"
#include "security/tls_context.h"

enum { DEFAULT_TIMEOUT_MS = 18000 };

static const enum config_key counts[] = {CONFIG_OFFSETS_TOPIC_REPLICATION_FACTOR,
                                         CONFIG_DEFAULT_REPLICATION_FACTOR,
                                         CONFIG_MIN_INSYNC_REPLICAS};

/* The setting that only makes sense with other brokers; null when there is none. Stacks number
 * their brokers from 0, 1, 101 or 1001. */
static const char *sign_of_other_brokers(struct arena *arena, const struct config *config)
{
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        if (plan_is_given(config, counts[i]) && config_int(config, counts[i]) > 1) {
            return text_format(arena, "%s=%d", config_keys[counts[i]].name,
                               config_int(config, counts[i]));
        }
    }
    int32_t id = config_int(config, CONFIG_NODE_ID);
    return id % 100 >= 2 && id % 100 <= 9 ? text_format(arena, "broker.id=%d", id) : NULL;
}

static void take_setting(struct plan *plan, const struct config *config, struct member *member,
                         const char *name, struct props *props)
{
    struct view value = config_extra(config, name);
    if (value.data != NULL) {
        props_set(&member->arena, props, name, text_of(&member->arena, config_trim(value)));
        plan_consume(plan, name);
    }
}

static const char *open_session(struct plan *plan, const struct config *config,
                                struct member *member)
{
    static const char *const names[] = {"zookeeper.connect", "zookeeper.connection.timeout.ms",
                                        "zookeeper.set.acl", "zookeeper.ssl.client.enable",
                                        "zookeeper.user",    "zookeeper.password"};
    struct arena *arena = &member->arena;
    struct zookeeper *session = &member->session;
    struct props props = {0};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        take_setting(plan, config, member, names[i], &props);
    }
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        take_setting(plan, config, member,
                     text_format(arena, "zookeeper.%s", tls_key_name((enum tls_key)i)), &props);
    }
    member->connect = props_take(&props, "zookeeper.connect");
    member->timeout_ms = DEFAULT_TIMEOUT_MS;
    const char *error = zookeeper_open(arena, member->connect, &props, session);
    session->password = props_take(&props, "zookeeper.password"); /* Bitnami's variables */
    session->user = session->password != NULL ? props_take(&props, "zookeeper.user") : NULL;
    zookeeper_take_jaas_login(arena, session);
    member->self.relays = config_bool(config, CONFIG_OTTLA_ZOOKEEPER_RELAY_ENABLE);
    if (session->sets_acl && session->user == NULL && session->tls == NULL) {
        log_warn(MEMBER_LOG,
                 "zookeeper.set.acl needs a username and password in the Client section "
                 "of the JAAS file. Without them %s is not protected, so tools that are given "
                 "--zookeeper connect as ordinary clients.",
                 session->path);
        session->sets_acl = false;
        member->self.relays = false;
    }
    member->self.sets_acl = session->sets_acl;
    return error != NULL ? error
                         : props_take_int(arena, &props, "zookeeper.connection.timeout.ms", 0,
                                          &member->timeout_ms);
}

/* A directory without a copy is from single-node mode, which it leaves once another broker waits.
 * `ottla recover` changes the cluster id, and that cluster must replace the former one. */
static bool load_copy(const struct plan *plan, struct member *member)
{
    struct arena *arena = &member->arena;
    if (!member_load(member)) {
        return false;
    }
    struct roster known = {plan->stored.cluster_id, clock_wall_ms()};
    if (member->origin == MEMBER_NEW) {
        member->origin = MEMBER_SINGLE;
    } else {
        known = member_known(member, arena);
    }
    if (strcmp(known.cluster_id, plan->stored.cluster_id) != 0) {
        known = (struct roster){plan->stored.cluster_id, known.created_ms - (known.created_ms > 0)};
    }
    if (member->origin == MEMBER_SINGLE && known.brokers.count > 1) {
        member->origin = MEMBER_FOUNDER;
    }
    member->self.state = ROSTER_MEMBER;
    member_remember(member, arena, &known);
    return true;
}

enum status meeting_prepare(struct plan *plan, const struct config *config, struct member **made)
{
    assert(plan->data_path != NULL && *made == NULL);
    const char *path = plan_text(plan, "%s/" MEMBER_FILE, plan->data_path);
    bool is_formatted = plan->stored.cluster_id[0] != '\0';
    if (config_trim(config_extra(config, "zookeeper.connect")).length == 0 ||
        rules_has_quorum(config) || plan_is_given(config, CONFIG_PROCESS_ROLES)) {
        return STATUS_OK;
    }
    bool has_voters;
    bool has_roster = false;
    enum status status = quorum_file_exists(plan->data_path, &has_voters);
    status = status == STATUS_OK ? file_exists(path, &has_roster) : status;
    if (status != STATUS_OK || (has_voters && !has_roster)) {
        return status;
    }
    struct member *member = member_new();
    member->path = text_of(&member->arena, view_text(path));
    member->sign = sign_of_other_brokers(&member->arena, config);
    member->self.is_id_generated = !plan_is_given(config, CONFIG_NODE_ID);
    member->self.process = text_uuid(&member->arena, random_uuid());
    const char *error = open_session(plan, config, member);
    if (error != NULL) {
        /* A lone broker needs no ZooKeeper, so it starts with any value. */
        bool is_needed = member->sign != NULL || has_roster;
        log_at(is_needed ? LOG_ERROR : LOG_WARN, MEMBER_LOG, "%s.%s", error,
               is_needed ? "" : " Running as a single node.");
        member_release(member);
        return is_needed ? STATUS_INVALID : STATUS_OK;
    }
    *made = member;
    if (is_formatted && !load_copy(plan, member)) {
        return STATUS_CORRUPT;
    }
    if (member->origin != MEMBER_SINGLE) {
        plan_set(plan, CONFIG_CONTROLLER_LISTENER_NAMES, "");
    }
    return STATUS_OK;
}

static void add_endpoint(struct member *member, const struct listener *listener)
{
    struct view host = listener->advertised_host;
    if (host.data == NULL || listener->is_controller) {
        return;
    }
    bool is_ipv6 = memchr(host.data, ':', host.length) != NULL;
    strings_add(
        &member->arena, &member->self.endpoints,
        text_format(&member->arena, "%s://%s%.*s%s:%u", listeners_protocol_name(listener->protocol),
                    is_ipv6 ? "[" : "", VIEW_PRINT(host), is_ipv6 ? "]" : "",
                    listener->advertised_port != 0 ? listener->advertised_port : listener->port));
}

static enum status describe_self(struct plan *plan, const struct config *config,
                                 struct member *member)
{
    struct listeners listeners;
    struct view why = VIEW_NULL;
    enum status status = listeners_resolve(config, NULL, &plan->arena, &listeners, &why);
    if (status != STATUS_OK) {
        log_error("config", "%.*s.", VIEW_PRINT(why));
        return status;
    }
    const struct listener *inter_broker = listeners_inter_broker(&listeners);
    assert(inter_broker != NULL);
    member->self.id = config_int(config, CONFIG_NODE_ID);
    add_endpoint(member, inter_broker);
    for (int i = 0; i < listeners.count; i++) {
        if (!listeners.items[i].is_inter_broker) {
            add_endpoint(member, &listeners.items[i]);
        }
    }
    if (inter_broker->hosts_quorum && inter_broker->protocol >= SECURITY_SASL_PLAINTEXT) {
        plan_set(plan, CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL,
                 config_string(config, CONFIG_SASL_MECHANISM_INTER_BROKER_PROTOCOL));
    }
    return STATUS_OK;
}

static const char *base64_of(struct plan *plan, struct view bytes)
{
    struct buffer text = {0};
    base64_encode(bytes, &text);
    return (const char *)buffer_move_to_arena(&text, &plan->arena).data;
}

/* The users of kafka-configs --zookeeper exist before the first client connects. Their requests
 * stay in the roster, and run once more when the broker is ready. */
static void take_users(struct plan *plan, const struct roster *roster)
{
    EACH(queued, roster->requests) {
        struct alter_user_scram_credentials_request request;
        if (!queued->is_queued || !relay_read_users(queued->request, &plan->arena, &request)) {
            continue;
        }
        EACH_FIELD(user, request.upsertions) {
            const char *name = text_of(&plan->arena, user->name);
            if (strchr(name, '"') == NULL) {
                plan_add_user(
                    plan,
                    plan_text(plan,
                              "%s=[name=\"%s\",iterations=%d,salt=\"%s\",saltedpassword=\"%s\"]",
                              admin_scram_name((enum scram_mechanism)user->mechanism), name,
                              user->iterations, base64_of(plan, user->salt),
                              base64_of(plan, user->salted_password)));
            }
        }
    }
}

static bool has_moved(struct member *member)
{
    const struct roster known = member_known(member, &member->arena);
    const struct roster_broker *own = roster_find(&known, member->self.id);
    return own != NULL && roster_members(&known, own->id) > 0 &&
           strcmp(own->endpoints.items[0], member->self.endpoints.items[0]) != 0;
}

/* A container's first process ignores signals that it does not take. */
static enum status meet(struct plan *plan, const struct config *config, struct member *member)
{
    const char *cluster_id = plan_is_given(config, CONFIG_CLUSTER_ID)
                                 ? config_string(config, CONFIG_CLUSTER_ID)
                                 : text_uuid(&plan->arena, random_uuid());
    struct roster roster = {0};
    sigset_t before;
    sigprocmask(SIG_SETMASK, NULL, &before);
    int signals = member->session.interrupt_fd = interrupt_open();
    enum status status = member->origin == MEMBER_NEW
                             ? registration_run(member, cluster_id, &roster)
                             : registration_refresh(member);
    if (interrupt_take(signals) != 0) {
        log_info(MEMBER_LOG, "Shutting down on a signal.");
        status = STATUS_CLOSED;
    }
    close(signals);
    member->session.interrupt_fd = -1;
    sigprocmask(SIG_SETMASK, &before, NULL);
    if (status == STATUS_OK && roster.cluster_id != NULL) {
        log_info(MEMBER_LOG, "Broker %d %s cluster %s.", member->self.id,
                 member->origin == MEMBER_FOUNDER ? "creates" : "joins", roster.cluster_id);
        plan_set(plan, CONFIG_CLUSTER_ID, roster.cluster_id);
        plan_set(plan, CONFIG_NODE_ID, plan_text(plan, "%d", member->self.id));
    }
    if (status == STATUS_OK && member->origin == MEMBER_FOUNDER && member->self.relays) {
        take_users(plan, &roster);
    }
    return status;
}

static void set_quorum(struct plan *plan, const struct config *config, struct member *member)
{
    const struct roster known = member_known(member, &plan->arena);
    struct strings servers = {0};
    EACH(broker, known.brokers) {
        if (broker->id != member->self.id) {
            strings_add(&plan->arena, &servers, roster_address(broker->endpoints.items[0]));
        }
    }
    if (servers.count == 0) {
        strings_add(&plan->arena, &servers, roster_address(member->self.endpoints.items[0]));
    }
    strings_sort_unique(&servers);
    plan_set(plan, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS,
             strings_join(&plan->arena, servers, ","));
    if (!plan_is_given(config, CONFIG_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE)) {
        plan_set(plan, CONFIG_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE, "true");
    }
    /* The first broker does not know how many follow. */
    size_t first = 0;
    while (first < sizeof counts / sizeof *counts && !plan_is_given(config, counts[first])) {
        first++;
    }
    if (first < sizeof counts / sizeof *counts && config_int(config, counts[first]) > 1 &&
        !plan_is_given(config, CONFIG_OTTLA_INTERNAL_TOPIC_MIN_BROKERS)) {
        plan_set(plan, CONFIG_OTTLA_INTERNAL_TOPIC_MIN_BROKERS,
                 plan_text(plan, "%d", config_int(config, counts[first])));
    }
}

enum status meeting_hold(struct plan *plan, const struct config *config, struct member *member,
                         bool may_connect)
{
    enum status status = describe_self(plan, config, member);
    if (status != STATUS_OK || member->origin == MEMBER_SINGLE) {
        return status;
    }
    if (member->origin == MEMBER_NEW) {
        log_info(MEMBER_LOG,
                 "The data directory is new, so this broker looks for its cluster in "
                 "ZooKeeper at %s.",
                 member->connect);
    }
    if (may_connect && (member->origin == MEMBER_NEW || has_moved(member))) {
        status = meet(plan, config, member);
    }
    if (status == STATUS_OK && member->origin != MEMBER_NEW) {
        set_quorum(plan, config, member);
    }
    return status;
}

int meeting_format(struct plan *plan, const struct config *config, struct member *member)
{
    bool is_new = plan->stored.cluster_id[0] == '\0';
    assert(member->origin != MEMBER_NEW);
    if (is_new && !member_store(member)) {
        return 1;
    }
    bool has_voters;
    if (quorum_file_exists(plan->data_path, &has_voters) != STATUS_OK) {
        return 1;
    }
    if (member->origin != MEMBER_FOUNDER || has_voters) {
        return 0; /* a joiner formats its directory itself */
    }
    const struct format_settings settings = {
        .cluster_id = is_new ? config_string(config, CONFIG_CLUSTER_ID) : plan->stored.cluster_id,
        .voters = FORMAT_VOTERS_SELF,
        .users = plan->users,
        .user_count = is_new ? plan->user_count : 0,
    };
    return is_new || member_store(member) ? format_run(config, &settings) : 1;
}
