/* As in Strimzi, a variable such as OAUTH_CLIENT_ID overrides the login module's option. */
#include "security/oauth/strimzi.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "security/jaas.h"
#include "security/setting.h"

#define PREFIX "oauth."

/* All options that are accepted beside oauth.ssl.truststore.*. Those without a key are read below,
 * or have no effect on which tokens are valid. */
static const struct {
    const char *option;
    const char *key;
} options[] = {
    {"oauth.jwks.endpoint.uri", "sasl.oauthbearer.jwks.endpoint.url"},
    {"oauth.valid.issuer.uri", "sasl.oauthbearer.expected.issuer"},
    {"oauth.username.claim", "sasl.oauthbearer.sub.claim.name"},
    {"oauth.username.prefix", "ottla.oauth.user.prefix"},
    {"oauth.fallback.username.claim", "ottla.oauth.fallback.claim"},
    {"oauth.fallback.username.prefix", "ottla.oauth.fallback.prefix"},
    {"oauth.groups.claim", "ottla.oauth.groups.claim"},
    {"oauth.server.bearer.token.location", "ottla.oauth.jwks.token.file"},
    {"oauth.check.access.token.type"},
    {"oauth.check.audience"},
    {"oauth.check.issuer"},
    {"oauth.client.id"},
    {"oauth.config.id"},
    {"oauth.groups.claim.delimiter"},
};

static bool is_off(const struct sasl_settings *settings, const char *option)
{
    struct sasl_setting setting = setting_of_option(settings, option);
    return setting.value != NULL && !setting_is_true(setting);
}

static struct sasl_setting find(const struct sasl_settings *settings, const char *key)
{
    const struct sasl_settings *given = ((const struct strimzi_settings *)settings)->given;
    bool checks_audience = setting_is_true(setting_of_option(settings, "oauth.check.audience"));
    struct sasl_setting found = {0};
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        if (options[i].key != NULL && strcmp(options[i].key, key) == 0) {
            found = setting_of_option(settings, options[i].option);
        }
    }
    if (found.value != NULL && strcmp(key, "ottla.oauth.groups.claim") == 0 &&
        strncmp(found.value, "$.", strlen("$.")) == 0) {
        found.value += strlen("$.");
    }
    if (checks_audience && strcmp(key, "sasl.oauthbearer.expected.audience") == 0) {
        found = setting_of_option(settings, "oauth.client.id");
    }
    if ((!checks_audience && strcmp(key, "sasl.oauthbearer.allow.unverified.audience") == 0) ||
        (is_off(settings, "oauth.check.issuer") &&
         strcmp(key, "sasl.oauthbearer.allow.unverified.issuer") == 0)) {
        found = (struct sasl_setting){key, "true"};
    }
    return found.value != NULL ? found : given->find(given, key);
}

static struct jaas_option option_of_variable(struct arena *arena, const char *variable)
{
    size_t length = strcspn(variable, "=");
    char *name = arena_take(arena, length + 1, 1);
    for (size_t i = 0; i < length; i++) {
        name[i] = (char)(variable[i] == '_' ? '.' : tolower((uint8_t)variable[i]));
    }
    return (struct jaas_option){name, variable + length + (variable[length] == '=')};
}

/* The trust store's options get Kafka's names. */
static bool translate(struct jaas_option *option)
{
    if (view_starts_with(view_text(option->name), VIEW_LITERAL(PREFIX "ssl.truststore."))) {
        option->name += strlen(PREFIX);
        return true;
    }
    bool is_known = !view_starts_with(view_text(option->name), VIEW_LITERAL(PREFIX));
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        is_known |= strcmp(options[i].option, option->name) == 0;
    }
    return is_known;
}

static struct jaas_entry *merge(const struct jaas_entry *given, struct arena *arena,
                                struct security_failure *failure)
{
    size_t count = given != NULL ? given->option_count : 0;
    size_t capacity = count + 1;
    for (char **variable = environ; *variable != NULL; variable++) {
        capacity++;
    }
    struct jaas_option *all = arena_take(arena, capacity, sizeof *all);
    for (size_t i = 0; i < count; i++) {
        all[i] = given->options[i];
    }
    for (char **variable = environ; *variable != NULL; variable++) {
        if (strncmp(*variable, "OAUTH_", strlen("OAUTH_")) == 0) {
            all[count++] = option_of_variable(arena, *variable);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (!translate(&all[i])) {
            security_fail(failure,
                          "Ottla cannot apply Strimzi's option %s, of the login module or an "
                          "OAUTH_* variable; remove it, and see "
                          "docs/reference/logins.md#oauth-and-openid-connect",
                          all[i].name);
            return NULL;
        }
    }
    struct jaas_entry *entry = arena_take(arena, 1, sizeof *entry);
    *entry = (struct jaas_entry){.module = "", .options = all, .option_count = count};
    return entry;
}

bool strimzi_settings_init(struct strimzi_settings *made, const struct sasl_settings *given,
                           struct arena *arena, struct security_failure *failure)
{
    *made = (struct strimzi_settings){*given, given};
    made->settings.find = find;
    made->settings.jaas = merge(given->jaas, arena, failure);
    if (made->settings.jaas == NULL) {
        return false;
    }
    const char *delimiter =
        setting_of_option(&made->settings, "oauth.groups.claim.delimiter").value;
    const char *path = find(&made->settings, "ottla.oauth.groups.claim").value;
    if ((delimiter != NULL && strlen(delimiter) != 1) ||
        (path != NULL && strpbrk(path, "$[*?") != NULL)) {
        return security_fail(failure, "oauth.groups.claim must be a path such as $.roles.kafka, "
                                      "and its delimiter one character");
    }
    made->groups_delimiter = (char)(delimiter != NULL ? delimiter[0] : ',');
    made->needs_bearer_type = !is_off(&made->settings, "oauth.check.access.token.type");
    return true;
}
