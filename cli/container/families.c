/* Names without a prefix may come from an env_file that other services share, so most count only
 * beside a variable that identifies the image. */
#include "cli/container/families.h"

#include <arpa/inet.h>
#include <assert.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "cli/container/rest_proxy.h"
#include "cli/container/variables.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const char *or_else(const char *name, const char *otherwise)
{
    return variable(name) != NULL ? variable(name) : otherwise;
}

/* ubuntu/kafka and ches/kafka. Docker's links and Kubernetes set ZOOKEEPER_PORT to a URL. */
static void take_zookeeper(struct plan *plan)
{
    const char *host = or_else("ZOOKEEPER_HOST", variable("ZOOKEEPER_IP"));
    const char *port = or_else("ZOOKEEPER_PORT", "2181");
    const char *connect = variable("ZOOKEEPER_CONNECTION_STRING");
    if (connect == NULL && host != NULL) {
        connect = plan_text(plan, "%s:%s", host, strchr(port, '/') == NULL ? port : "2181");
    }
    if (connect != NULL && variable("KAFKA_CFG_ZOOKEEPER_CONNECT") == NULL) {
        variable_fill("KAFKA_ZOOKEEPER_CONNECT",
                      plan_text(plan, "%s%s", connect, or_else("ZOOKEEPER_CHROOT", "")));
    }
}

/* spotify/kafka, johnnypark/kafka-zookeeper and fast-data-dev. */
static void take_all_in_one(void)
{
    static const char *const aliases[][2] = {
        {"ADVERTISED_HOST", "KAFKA_ADVERTISED_HOST_NAME"},
        {"ADV_HOST", "KAFKA_ADVERTISED_HOST_NAME"},
        {"BROKER_PORT", "KAFKA_PORT"},
        {"NUM_PARTITIONS", "KAFKA_NUM_PARTITIONS"},
        {"AUTO_CREATE_TOPICS", "KAFKA_AUTO_CREATE_TOPICS_ENABLE"},
        {"LOG_RETENTION_HOURS", "KAFKA_LOG_RETENTION_HOURS"},
        {"LOG_RETENTION_BYTES", "KAFKA_LOG_RETENTION_BYTES"},
    };
    bool is_family =
        or_else("ADVERTISED_HOST", variable("ADV_HOST")) != NULL &&
        or_else("KAFKA_ADVERTISED_LISTENERS", variable("KAFKA_CFG_ADVERTISED_LISTENERS")) == NULL;
    for (size_t i = 0; i < COUNT(aliases) && is_family; i++) {
        variable_fill(aliases[i][1], variable(aliases[i][0]));
    }
}

/* moeenz/docker-kafka-kraft. */
static void take_kraft(struct plan *plan)
{
    const char *host = variable("KRAFT_CONTAINER_HOST_NAME");
    if (host == NULL &&
        or_else("KRAFT_CREATE_TOPICS", variable("KRAFT_AUTO_CREATE_TOPICS")) == NULL) {
        return;
    }
    variable_fill("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT");
    variable_fill("KAFKA_ADVERTISED_LISTENERS",
                  plan_text(plan, "INTERNAL://%s:9092,EXTERNAL://localhost:9093",
                            host != NULL ? host : "localhost"));
    variable_fill(VARIABLE_TOPICS, variable("KRAFT_CREATE_TOPICS"));
    variable_fill("KAFKA_NUM_PARTITIONS", variable("KRAFT_PARTITIONS_PER_TOPIC"));
    variable_fill("KAFKA_AUTO_CREATE_TOPICS_ENABLE", variable("KRAFT_AUTO_CREATE_TOPICS"));
}

void families_take_variables(struct plan *plan)
{
    assert(plan != NULL);
    take_zookeeper(plan);
    take_all_in_one();
    take_kraft(plan);
    rest_proxy_take_variables(plan);
}

/* These images set the listeners themselves, so a stack that sets them is for another one. */
struct strings families_unmet_variables(struct plan *plan, const struct config *config)
{
    struct strings unmet = {0};
    if (plan_is_given(config, CONFIG_LISTENERS) ||
        plan_is_given(config, CONFIG_ADVERTISED_LISTENERS)) {
        return unmet;
    }
    if (variable("LOG_RETENTION_HOURS") != NULL &&
        !plan_is_given(config, CONFIG_LOG_RETENTION_HOURS)) {
        strings_add(&plan->arena, &unmet, "LOG_RETENTION_HOURS");
    }
    if (variable("LOG_RETENTION_BYTES") != NULL &&
        !plan_is_given(config, CONFIG_LOG_RETENTION_BYTES)) {
        strings_add(&plan->arena, &unmet, "LOG_RETENTION_BYTES");
    }
    if (text_is_listed("1, true, yes", or_else("ENABLE_SSL", "0"))) {
        strings_add(&plan->arena, &unmet, "ENABLE_SSL");
    }
    return unmet;
}

/* Debezium's script takes the last interface, and ches/kafka's the container's only one. */
const char *families_default_host(struct plan *plan)
{
    static const char *const signs[] = {"ZOOKEEPER_CONNECT",
                                        "ZOOKEEPER_IP",
                                        "ZOOKEEPER_CONNECTION_STRING",
                                        "ZOOKEEPER_PORT_2181_TCP",
                                        "BROKER_ID",
                                        "NODE_ID",
                                        "NODE_ROLE"};
    struct ifaddrs *interfaces = NULL;
    const char *host = NULL;
    bool is_family = false;
    for (size_t i = 0; i < COUNT(signs); i++) {
        is_family |= variable(signs[i]) != NULL;
    }
    if (!is_family || getifaddrs(&interfaces) != 0) {
        return NULL;
    }
    for (const struct ifaddrs *at = interfaces; at != NULL; at = at->ifa_next) {
        char text[INET_ADDRSTRLEN];
        if (at->ifa_addr != NULL && at->ifa_addr->sa_family == AF_INET &&
            (at->ifa_flags & IFF_UP) != 0 &&
            (host == NULL || (at->ifa_flags & IFF_BROADCAST) != 0)) {
            inet_ntop(AF_INET, &((const struct sockaddr_in *)(const void *)at->ifa_addr)->sin_addr,
                      text, sizeof text);
            host = plan_text(plan, "%s", text);
        }
    }
    freeifaddrs(interfaces);
    return host;
}

static bool names_host_listener(const struct config *config, enum config_key key)
{
    return plan_is_given(config, key) &&
           strcasestr(config_string(config, key), "PLAINTEXT_HOST:") != NULL;
}

/* No other image knows the protocol of PLAINTEXT_HOST. Its own listeners are on localhost, which a
 * stack that advertises the container's name cannot mean. */
bool families_derive_confluent_local(struct plan *plan, const struct config *config)
{
    if (plan_is_given(config, CONFIG_LISTENER_SECURITY_PROTOCOL_MAP) ||
        (!names_host_listener(config, CONFIG_LISTENERS) &&
         !names_host_listener(config, CONFIG_ADVERTISED_LISTENERS))) {
        return false;
    }
    plan_set(plan, CONFIG_LISTENER_SECURITY_PROTOCOL_MAP,
             "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT");
    if (!plan_is_given(config, CONFIG_LISTENERS)) {
        plan_set(plan, CONFIG_LISTENERS, "PLAINTEXT://:29092,PLAINTEXT_HOST://:9092");
    }
    if (!plan_is_given(config, CONFIG_ADVERTISED_LISTENERS)) {
        plan_set(plan, CONFIG_ADVERTISED_LISTENERS,
                 "PLAINTEXT://localhost:29092,PLAINTEXT_HOST://localhost:9092");
    }
    if (!plan_is_given(config, CONFIG_GROUP_INITIAL_REBALANCE_DELAY_MS)) {
        plan_set(plan, CONFIG_GROUP_INITIAL_REBALANCE_DELAY_MS, "0");
    }
    if (getenv("KAFKA_OTTLA_REST_PROXY_LISTENER") == NULL &&
        config_origin(config, CONFIG_OTTLA_REST_PROXY_LISTENER) == CONFIG_ORIGIN_DEFAULT) {
        plan_set(plan, CONFIG_OTTLA_REST_PROXY_LISTENER, ":8082");
    }
    return true;
}
