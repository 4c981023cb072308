/* Kafka ignores a name that is none of its keys too, so such a name is only listed in the log. What
 * remains are a few of Kafka's keys, the keys of Confluent Server, and the images' variables. */
#include "cli/container/unmet.h"

#include <fnmatch.h>
#include <string.h>

#include "base/log.h"
#include "cli/container/families.h"

/* NAME=VALUE, of Java classes that may check certificates. */
static const char trust[] = "?(listener.name.*.)@(ssl.engine.factory.class=!(org.apache.kafka.*)|"
                            "ssl.trustmanager.algorithm=!(PKIX|SunX509))";

/* The name of a key of Confluent Server that may decide who gets in or how long records stay, */
static const char decisive[] =
    "@(ldap.*|confluent.*@(auth|sasl|ssl|security|principal|user|acl|rbac|retention|delet)*)";

/* unless it is checked elsewhere or only tunes, */
static const char harmless[] = "confluent.@(authorizer.@(access.rule.providers|init.timeout.ms)|"
                               "tier.topic.delete.check.interval.ms)";

/* or belongs to a port or a client of Confluent Server that does not exist here. */
static const char absent[] =
    "confluent.@(balancer|basic.auth|bearer.auth|http.server|license|metadata|metrics.reporter|"
    "monitoring|schema.registry|security.event|ssl.@(keystore|truststore|key)|telemetry).*";

static bool matches(const char *pattern, const char *text)
{
    enum { MAX_BYTES = 512 }; /* bounds the backtracking */
    return strlen(text) <= MAX_BYTES && fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

static void check_key(struct plan *plan, const char *name, struct view value, struct strings *unmet)
{
    const char *setting = plan_text(plan, "%s=%s", name, text_of(&plan->arena, value));
    bool is_on = value.length > 0 && !view_is(value, "false");
    bool decides = matches(decisive, name) && !matches(harmless, name) && !matches(absent, name);
    if (is_on && (decides || matches(trust, setting))) {
        strings_add(&plan->arena, unmet, name);
    }
}

enum status unmet_check(struct plan *plan, const struct config *config)
{
    struct strings unmet = families_unmet_variables(plan, config);
    struct view name;
    struct view value;
    for (int i = 0; i < BROKER_CONFIG_COUNT; i++) {
        enum config_key key = (enum config_key)i;
        if (config_keys[key].status == CONFIG_STATUS_IGNORED && plan_is_given(config, key)) {
            check_key(plan, config_keys[key].name, config_text(config, key), &unmet);
        }
    }
    for (int i = 0; config_extra_at(config, i, &name, &value); i++) {
        check_key(plan, text_of(&plan->arena, name), value, &unmet);
    }
    if (unmet.count == 0) {
        return STATUS_OK;
    }
    bool is_new = plan->stored.cluster_id[0] == '\0';
    log_at(is_new ? LOG_ERROR : LOG_WARN, PLAN_LOG,
           "Ottla cannot honour these settings of access or retention: %s. Remove them; see "
           "docs/reference/image.md.",
           strings_join(&plan->arena, unmet, ", "));
    return is_new ? STATUS_UNSUPPORTED : STATUS_OK;
}
