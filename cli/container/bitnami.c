/* The default users and passwords are Bitnami's, because its stacks rely on them. They apply only
 * where no JAAS configuration is given, and with a warning. The nodes' default is in
 * node_password.h. */
#include "cli/container/bitnami.h"

#include <assert.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/config/listener_keys.h"
#include "broker/config/listeners.h"
#include "cli/container/node_password.h"
#include "cli/container/variables.h"
#include "client/util/text.h"
#include "io/config_file.h"
#include "io/java_options.h"
#include "io/problems.h"

#define TAKEN "OTTLA_BITNAMI_" /* the prefix of a variable that was taken */
#define CONFIG_DIRECTORY "/opt/bitnami/kafka/config"
#define MODULES "org.apache.kafka.common.security."

struct user {
    const char *name;
    const char *password;
    bool is_given; /* by a variable, not by a default */
};

struct derivation {
    struct plan *plan;
    const struct config *config;
    struct user *clients;
    size_t client_count;
    const char *client_properties;
    bool uses_default_password;
    bool has_default_node;      /* the nodes log in with that password, which no variable gives */
    const char *older_password; /* a variable that has kept the default client out */
};

bool bitnami_has_variable(const char *name)
{
    static const char *const names[] = {"KAFKA_CLIENT_USERS",         "KAFKA_CLIENT_PASSWORDS",
                                        "KAFKA_CLIENT_LISTENER_NAME", "KAFKA_CLIENT_SASL_MECHANISM",
                                        "KAFKA_INTER_BROKER_USER",    "KAFKA_INTER_BROKER_PASSWORD",
                                        "KAFKA_CONTROLLER_USER",      "KAFKA_CONTROLLER_PASSWORD",
                                        "KAFKA_CERTIFICATE_PASSWORD", "KAFKA_TLS_TYPE",
                                        "KAFKA_TLS_TRUSTSTORE_FILE"};
    const char *suffix = strstr(name, "_CLIENT_AUTH");
    bool has = strncmp(name, "KAFKA_TLS_", strlen("KAFKA_TLS_")) == 0 && suffix != NULL &&
               strcmp(suffix, "_CLIENT_AUTH") == 0;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        has |= strcmp(name, names[i]) == 0;
    }
    return has;
}

/* The path of a file in one of the two configuration directories; null if neither has it. */
static const char *mounted(struct plan *plan, const char *name)
{
    const char *directory = variable("OTTLA_MOUNTED_CONF_DIR");
    const char *path = directory != NULL
                           ? plan_text(plan, "%s/%s", directory, name)
                           : plan_text(plan, "%s/bitnami/kafka/config/%s", plan->root, name);
    if (config_file_is_absent(path)) {
        path = plan_text(plan, "%s" CONFIG_DIRECTORY "/%s", plan->root, name);
    }
    return !config_file_is_absent(path) ? path : NULL;
}

static bool names_jaas_file(struct plan *plan)
{
    return java_options_value(java_options_read(environ, true, &plan->arena), JAVA_JAAS_FILE) !=
           NULL;
}

void bitnami_take_variables(struct plan *plan)
{
    for (const char **name = variable_names(plan); *name != NULL; name++) {
        if (bitnami_has_variable(*name)) {
            const char *value = variable(*name);
            setenv(plan_text(plan, TAKEN "%s", *name), value != NULL ? value : "", 1);
            unsetenv(*name);
            plan->is_bitnami = true;
        }
    }
    plan->is_bitnami |= variable("KAFKA_CFG_LISTENERS") != NULL ||
                        variable("KAFKA_CFG_ADVERTISED_LISTENERS") != NULL;
    const char *jaas = mounted(plan, "kafka_jaas.conf");
    const char *options = variable("KAFKA_OPTS");
    if (jaas != NULL && !names_jaas_file(plan)) {
        options = options != NULL ? options : "";
        setenv("KAFKA_OPTS", plan_text(plan, "%s -D" JAVA_JAAS_FILE "=%s", options, jaas), 1);
    }
}

static const char *taken(struct plan *plan, const char *name, const char *otherwise)
{
    assert(bitnami_has_variable(name));
    const char *value = variable(plan_text(plan, TAKEN "%s", name));
    return value != NULL ? value : otherwise;
}

static void set_for_clients(struct derivation *own, const char *key, const char *value)
{
    if (value != NULL) {
        own->client_properties = plan_text(own->plan, "%s%s=%s\n", own->client_properties, key,
                                           text_escape(&own->plan->arena, value, "\r"));
    }
}

static void fill(struct derivation *own, enum config_key key, const char *value)
{
    if (value != NULL && !plan_is_given(own->config, key)) {
        plan_set(own->plan, key, value);
    }
}

/* `scope` is a listener's name, or that and a mechanism. */
static void fill_own(struct derivation *own, const char *scope, enum config_key key,
                     const char *value)
{
    if (value != NULL && !listener_value(own->config, view_text(scope), key).is_own) {
        plan_set_named(
            own->plan,
            plan_text(own->plan, LISTENER_KEY_PREFIX "%s.%s", scope, config_keys[key].name), value);
    }
}

static void fill_both(struct derivation *own, enum config_key key, const char *value)
{
    fill(own, key, value);
    set_for_clients(own, config_keys[key].name, value);
}

static enum status fill_from_file(struct derivation *own, enum config_key key, const char *path)
{
    struct view text;
    struct view why;
    enum status status = config_file_read(path, &own->plan->arena, &text, &why);
    if (status != STATUS_OK) {
        log_error(PLAN_LOG, "%s: %.*s", config_keys[key].name, VIEW_PRINT(why));
        return status;
    }
    fill_both(own, key, plan_text(own->plan, "%.*s", (int)text.length, (const char *)text.data));
    return STATUS_OK;
}

/* Without KAFKA_TLS_TYPE, the files that are there tell the type. */
static enum status derive_stores(struct derivation *own)
{
    struct plan *plan = own->plan;
    const char *type = taken(plan, "KAFKA_TLS_TYPE", "JKS");
    const char *password = taken(plan, "KAFKA_CERTIFICATE_PASSWORD", NULL);
    const char *store =
        strcasecmp(type, "PEM") != 0 ? mounted(plan, "certs/kafka.keystore.jks") : NULL;
    const char *key = mounted(plan, "certs/kafka.keystore.key");
    const char *chain = mounted(plan, "certs/kafka.keystore.pem");
    const char *trust = taken(
        plan, "KAFKA_TLS_TRUSTSTORE_FILE",
        mounted(plan, store != NULL ? "certs/kafka.truststore.jks" : "certs/kafka.truststore.pem"));
    if (plan_is_given(own->config, CONFIG_SSL_KEYSTORE_LOCATION) ||
        plan_is_given(own->config, CONFIG_SSL_KEYSTORE_KEY) ||
        (store == NULL && (key == NULL || chain == NULL))) {
        fill(own, CONFIG_SSL_CLIENT_AUTH, taken(plan, "KAFKA_TLS_CLIENT_AUTH", NULL));
        return STATUS_OK; /* the broker reports a listener without a key */
    }
    fill(own, CONFIG_SSL_CLIENT_AUTH, taken(plan, "KAFKA_TLS_CLIENT_AUTH", "required"));
    if (trust == NULL && !plan_is_given(own->config, CONFIG_SSL_TRUSTSTORE_LOCATION) &&
        !plan_is_given(own->config, CONFIG_SSL_TRUSTSTORE_CERTIFICATES)) {
        log_error(PLAN_LOG,
                  "Mount kafka.truststore.%s beside the key store, or set "
                  "KAFKA_TLS_TRUSTSTORE_FILE.",
                  store != NULL ? "jks" : "pem");
        return STATUS_INVALID;
    }
    fill_both(own, CONFIG_SSL_KEY_PASSWORD, password);
    if (!plan_is_given(own->config, CONFIG_SSL_TRUSTSTORE_CERTIFICATES)) {
        fill_both(own, CONFIG_SSL_TRUSTSTORE_LOCATION, trust);
    }
    if (store != NULL) {
        fill_both(own, CONFIG_SSL_KEYSTORE_LOCATION, store);
        fill_both(own, CONFIG_SSL_KEYSTORE_PASSWORD, password);
        fill_both(own, CONFIG_SSL_TRUSTSTORE_PASSWORD, password);
        return STATUS_OK;
    }
    enum status status = fill_from_file(own, CONFIG_SSL_KEYSTORE_KEY, key);
    return status == STATUS_OK ? fill_from_file(own, CONFIG_SSL_KEYSTORE_CERTIFICATE_CHAIN, chain)
                               : status;
}

/* Commas, semicolons and blanks all separate the items. Null at the end. */
static const char *take_word(struct plan *plan, const char **rest)
{
    assert(*rest != NULL);
    *rest += strspn(*rest, ",; \t\r\n");
    int length = (int)strcspn(*rest, ",; \t\r\n");
    *rest += length;
    return length > 0 ? plan_text(plan, "%.*s", length, *rest - length) : NULL;
}

static enum status read_clients(struct derivation *own)
{
    struct plan *plan = own->plan;
    const char *names = taken(plan, "KAFKA_CLIENT_USERS", "user");
    const char *passwords = taken(plan, "KAFKA_CLIENT_PASSWORDS", BITNAMI_PASSWORD);
    bool is_given = taken(plan, "KAFKA_CLIENT_USERS", taken(plan, "KAFKA_CLIENT_PASSWORDS", NULL));
    own->clients = arena_take(&plan->arena, strlen(names) + 1, sizeof *own->clients);
    assert(own->clients != NULL && own->client_count == 0);
    for (;;) {
        const struct user user = {take_word(plan, &names), take_word(plan, &passwords), is_given};
        if (user.name == NULL && user.password == NULL && own->client_count > 0) {
            return STATUS_OK;
        }
        if (user.name == NULL || user.password == NULL) {
            log_error(PLAN_LOG, "KAFKA_CLIENT_PASSWORDS must have one password for each user of "
                                "KAFKA_CLIENT_USERS. Commas, semicolons and blanks separate them.");
            return STATUS_INVALID;
        }
        own->clients[own->client_count++] = user;
    }
}

/* The first password of the stack that is not the default; null if it has none. */
static const char *own_password(struct plan *plan)
{
    const char *rest = plan_text(plan, "%s %s %s", taken(plan, "KAFKA_CLIENT_PASSWORDS", ""),
                                 taken(plan, "KAFKA_INTER_BROKER_PASSWORD", ""),
                                 taken(plan, "KAFKA_CONTROLLER_PASSWORD", ""));
    const char *word;
    while ((word = take_word(plan, &rest)) != NULL && strcmp(word, BITNAMI_PASSWORD) == 0) {
    }
    return word;
}

/* The user with which nodes log in to the listener; without a name if they do not. */
static struct user node_user(struct plan *plan, const struct listener *listener)
{
    const char *role = listener->is_controller ? "CONTROLLER" : "INTER_BROKER";
    const char *name = taken(plan, plan_text(plan, "KAFKA_%s_USER", role), NULL);
    const char *password = taken(plan, plan_text(plan, "KAFKA_%s_PASSWORD", role), NULL);
    const char *usual = listener->is_controller ? "controller_user" : "user";
    return listener->is_controller || listener->is_inter_broker
               ? (struct user){name != NULL ? name : usual,
                               password != NULL ? password : plan->node_password,
                               name != NULL || password != NULL}
               : (struct user){0};
}

static const char *login_of(struct plan *plan, const char *mechanism, const struct user *user)
{
    const char *module = strcmp(mechanism, "PLAIN") == 0 ? "plain.Plain" : "scram.Scram";
    const char *text = plan_text(plan, MODULES "%sLoginModule required", module);
    return user->name == NULL ? text
                              : plan_text(plan, "%s username=\"%s\" password=\"%s\"", text,
                                          text_escape(&plan->arena, user->name, "\""),
                                          text_escape(&plan->arena, user->password, "\""));
}

/* Adds a SCRAM user to the plan, or a PLAIN one to the login module. */
static void add_user(struct derivation *own, const char *mechanism, const struct user *user,
                     const char **login)
{
    struct plan *plan = own->plan;
    assert(user->name != NULL && user->password != NULL);
    own->uses_default_password |= strcmp(user->password, BITNAMI_PASSWORD) == 0;
    if (strcmp(mechanism, "PLAIN") == 0) {
        *login = plan_text(plan, "%s \"user_%s\"=\"%s\"", *login,
                           text_escape(&plan->arena, user->name, "\""),
                           text_escape(&plan->arena, user->password, "\""));
    } else {
        plan_add_user(plan, plan_text(plan, "%s=[name=\"%s\",password=\"%s\"]", mechanism,
                                      user->name, user->password));
    }
}

/* The variable with which Bitnami's older images replace the default client's password, if set. */
static const char *older_password(void)
{
    static const char *const names[] = {"KAFKA_BROKER_PASSWORD", "KAFKA_CLIENT_PASSWORD"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (variable(names[i]) != NULL && strcmp(variable(names[i]), BITNAMI_PASSWORD) != 0) {
            return names[i];
        }
    }
    return NULL;
}

/* If the nodes' user is also a client, as by default, the client's password holds for both. */
static void derive_mechanism(struct derivation *own, const struct listener *listener,
                             const char *mechanism)
{
    struct plan *plan = own->plan;
    const char *scope = plan_text(plan, "%.*s.%s", VIEW_PRINT(listener->name), mechanism);
    bool is_plain = strcmp(mechanism, "PLAIN") == 0;
    bool has_jaas =
        listener_value(own->config, view_text(scope), CONFIG_SASL_JAAS_CONFIG).value.length > 0 ||
        listener_value(own->config, listener->name, CONFIG_SASL_JAAS_CONFIG).value.length > 0 ||
        names_jaas_file(own->plan);
    if (is_plain
            ? has_jaas
            : strcmp(mechanism, "SCRAM-SHA-256") != 0 && strcmp(mechanism, "SCRAM-SHA-512") != 0) {
        return;
    }
    struct user node = node_user(plan, listener);
    enum config_key key = listener->is_controller ? CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL
                                                  : CONFIG_SASL_MECHANISM_INTER_BROKER_PROTOCOL;
    node.name = strcasecmp(config_string(own->config, key), mechanism) == 0 ? node.name : NULL;
    for (size_t i = 0; i < own->client_count && node.name != NULL && !node.is_given; i++) {
        node = strcmp(own->clients[i].name, node.name) == 0 ? own->clients[i] : node;
    }
    const char *login = login_of(plan, mechanism, &node);
    for (size_t i = 0; i < own->client_count && !listener->is_controller; i++) {
        if (!own->clients[i].is_given && !has_jaas && older_password() != NULL) {
            own->older_password = older_password();
        } else if (own->clients[i].is_given || !has_jaas) {
            add_user(own, mechanism, &own->clients[i], &login);
        }
    }
    if (node.name != NULL && (node.is_given || !has_jaas)) {
        add_user(own, mechanism, &node, &login);
        own->has_default_node |=
            node.password == plan->node_password && strcmp(node.password, BITNAMI_PASSWORD) == 0;
    }
    if (!has_jaas) {
        fill_own(own, scope, CONFIG_SASL_JAAS_CONFIG, plan_text(plan, "%s;", login));
    }
}

static void derive_client_login(struct derivation *own, const struct listener *listener,
                                const char *enabled)
{
    const char *strongest = strstr(enabled, "SCRAM-SHA-512") != NULL   ? "SCRAM-SHA-512"
                            : strstr(enabled, "SCRAM-SHA-256") != NULL ? "SCRAM-SHA-256"
                                                                       : "PLAIN";
    const char *mechanism = taken(own->plan, "KAFKA_CLIENT_SASL_MECHANISM", strongest);
    assert(own->client_count > 0);
    set_for_clients(own, "security.protocol", listeners_protocol_name(listener->protocol));
    set_for_clients(own, "sasl.mechanism", mechanism);
    set_for_clients(own, "sasl.jaas.config",
                    plan_text(own->plan, "%s;", login_of(own->plan, mechanism, own->clients)));
}

static void derive_logins(struct derivation *own, const struct listener *listener)
{
    struct plan *plan = own->plan;
    const char *name = plan_text(plan, "%.*s", VIEW_PRINT(listener->name));
    struct listener_value given =
        listener_value(own->config, listener->name, CONFIG_SASL_ENABLED_MECHANISMS);
    const char *enabled = plan_text(plan, "%.*s", VIEW_PRINT(given.value));
    if (listener->is_controller && !given.is_own &&
        plan_is_given(own->config, CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL)) {
        enabled = config_string(own->config, CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL);
        fill_own(own, name, CONFIG_SASL_ENABLED_MECHANISMS, enabled);
    } else if (!given.is_own && !plan_is_given(own->config, CONFIG_SASL_ENABLED_MECHANISMS)) {
        enabled = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512";
        fill_own(own, name, CONFIG_SASL_ENABLED_MECHANISMS, enabled);
    }
    if (strcasecmp(name, taken(plan, "KAFKA_CLIENT_LISTENER_NAME", "CLIENT")) == 0) {
        derive_client_login(own, listener, enabled);
    }
    for (const char *mechanism; (mechanism = take_word(plan, &enabled)) != NULL;) {
        derive_mechanism(own, listener, mechanism);
    }
}

/* A file that the stack has mounted or written stays as it is. */
static void write_client_file(const struct derivation *own, const char *name)
{
    const char *path = plan_text(own->plan, "%s" CONFIG_DIRECTORY "/%s", own->plan->root, name);
    int file = open(path, O_WRONLY | O_APPEND | O_NOFOLLOW | O_CLOEXEC);
    if (file < 0 ||
        (lseek(file, 0, SEEK_END) == 0 && dprintf(file, "%s", own->client_properties) < 0)) {
        log_info(PLAN_LOG, "Cannot write the client settings to %s.", path);
    }
    if (file >= 0) {
        close(file);
    }
}

static enum status derive_listeners(struct derivation *own, const struct listeners *listeners)
{
    enum status status = STATUS_OK;
    bool has_stores = false;
    bool has_controller = false;
    for (int i = 0; i <= listeners->count && status == STATUS_OK; i++) {
        struct listener one =
            i < listeners->count ? listeners->items[i] : listeners->to_controllers;
        if (i == listeners->count && (has_controller || one.hosts_quorum || one.name.length == 0)) {
            break;
        }
        one.is_controller |= i == listeners->count;
        has_controller |= one.is_controller;
        const char *name = plan_text(own->plan, "%.*s", VIEW_PRINT(one.name));
        if (one.protocol == SECURITY_SSL || one.protocol == SECURITY_SASL_SSL) {
            status = has_stores ? STATUS_OK : derive_stores(own);
            has_stores = true;
            fill_own(own, name, CONFIG_SSL_CLIENT_AUTH,
                     variable(plan_text(own->plan, TAKEN "KAFKA_TLS_%s_CLIENT_AUTH", name)));
        }
        if (one.protocol >= SECURITY_SASL_PLAINTEXT && status == STATUS_OK) {
            if (own->client_count == 0) {
                status = read_clients(own);
                status = status == STATUS_OK
                             ? node_password_choose(own->plan, own_password(own->plan))
                             : status;
            }
            if (status == STATUS_OK) {
                derive_logins(own, &one);
            }
        }
    }
    return status;
}

enum status bitnami_derive(struct plan *plan, const struct config *config, bool writes_clients)
{
    struct derivation own = {plan, config, .client_properties = ""};
    struct listeners listeners;
    struct view why;
    /* The broker reports invalid listeners. */
    if (!plan->is_bitnami ||
        listeners_resolve(config, "localhost", &plan->arena, &listeners, &why) != STATUS_OK) {
        return STATUS_OK;
    }
    enum status status = derive_listeners(&own, &listeners);
    if (status == STATUS_OK && own.older_password != NULL) {
        bool is_new = plan->stored.cluster_id[0] == '\0';
        log_at(is_new ? LOG_ERROR : LOG_WARN, PLAN_LOG,
               "%s has no effect. Set KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS.%s",
               own.older_password,
               is_new ? "" : " If the SCRAM user \"user\" has the default password, delete it.");
        status = is_new ? STATUS_UNSUPPORTED : STATUS_OK;
    }
    if (status == STATUS_OK && own.has_default_node && own_password(plan) != NULL) {
        problem_hold(PROBLEM_LOGIN_DEFAULT, ABOUT(plan, VIEW_LITERAL("nodes")),
                     "The nodes log in with Bitnami's well-known password, as they did when this "
                     "volume was created.");
    } else if (status == STATUS_OK && own.uses_default_password) {
        log_warn(PLAN_LOG, "A user has Bitnami's well-known default password. Set "
                           "KAFKA_CLIENT_PASSWORDS, KAFKA_INTER_BROKER_PASSWORD and "
                           "KAFKA_CONTROLLER_PASSWORD.");
    }
    if (status == STATUS_OK && writes_clients && own.client_properties[0] != '\0') {
        write_client_file(&own, "producer.properties");
        write_client_file(&own, "consumer.properties");
    }
    return status;
}
