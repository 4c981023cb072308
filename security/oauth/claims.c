/* A name belongs to the source with the longest prefix that it has. So no value of one claim can
 * give a name of the other. */
#include "security/oauth/claims.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "security/setting.h"

static bool check_prefixes(const struct claim_rules *rules, bool may_collide,
                           const struct sasl_settings *settings, struct security_failure *failure)
{
    const char *claim_key = setting_of(settings, "ottla.oauth.fallback.claim").name;
    const char *prefix_key = setting_of(settings, "ottla.oauth.fallback.prefix").name;
    if (rules->fallback.claim == NULL) {
        return rules->fallback.prefix[0] == '\0' ||
               security_fail(failure, "%s needs %s", prefix_key, claim_key);
    }
    if (strcmp(rules->user.prefix, rules->fallback.prefix) != 0) {
        return true;
    }
    security_fail(failure,
                  "with %s, a person could take an application's name; set %s or %s, and not both "
                  "to the same text",
                  claim_key, setting_of(settings, "ottla.oauth.user.prefix").name, prefix_key);
    if (may_collide) {
        log_warn("security", "OAUTHBEARER: %s.", failure->text);
    }
    return may_collide;
}

bool claim_rules_read(struct claim_rules *rules, char *user_claim, bool may_collide,
                      const struct sasl_settings *settings, struct security_failure *failure)
{
    struct sasl_setting required = setting_of(settings, "ottla.oauth.required.claims");
    rules->user.claim = user_claim;
    rules->user.prefix = setting_copy(setting_of(settings, "ottla.oauth.user.prefix"), "");
    rules->fallback.claim = setting_copy(setting_of(settings, "ottla.oauth.fallback.claim"), NULL);
    rules->fallback.prefix = setting_copy(setting_of(settings, "ottla.oauth.fallback.prefix"), "");
    rules->required = setting_copy(required, NULL);
    return setting_check_pairs(required, failure) &&
           check_prefixes(rules, may_collide, settings, failure);
}

void claim_rules_free(struct claim_rules *rules)
{
    free(rules->user.claim);
    free(rules->user.prefix);
    free(rules->fallback.claim);
    free(rules->fallback.prefix);
    free(rules->required);
}

static bool is_value(const json_t *claim, struct view value)
{
    char number[sizeof "-9223372036854775808"];
    if (json_is_integer(claim)) {
        (void)snprintf(number, sizeof number, "%" JSON_INTEGER_FORMAT, json_integer_value(claim));
        return view_is(value, number);
    }
    if (json_is_boolean(claim)) {
        return view_is(value, json_is_true(claim) ? "true" : "false");
    }
    return json_is_string(claim) && view_is(value, json_string_value(claim));
}

/* A name that the list has repeatedly needs one of its values. */
static bool has_required(const char *required, const struct jwt *jwt, struct view wanted)
{
    char *key = view_copy_text(wanted);
    const json_t *claim = json_object_get(jwt->claims, key);
    struct view rest = view_text(required);
    struct view name;
    struct view value;
    bool has = false;
    while (!has && setting_take_pair(&rest, &name, &value)) {
        has =
            view_equal(name, wanted) && (is_value(claim, value) || jwt_claim_has(jwt, key, value));
    }
    free(key);
    return has;
}

static const char *name_in(const struct jwt *jwt, const char *claim)
{
    const char *name =
        claim != NULL ? json_string_value(json_object_get(jwt->claims, claim)) : NULL;
    return name != NULL && name[strspn(name, " \t\r\n")] != '\0' ? name : NULL;
}

static char *user_of(const struct claim_rules *rules, const struct jwt *jwt,
                     struct security_failure *failure)
{
    bool falls_back = name_in(jwt, rules->user.claim) == NULL && rules->fallback.claim != NULL;
    const struct name_source *own = falls_back ? &rules->fallback : &rules->user;
    const struct name_source *other = falls_back ? &rules->user : &rules->fallback;
    const char *name = name_in(jwt, own->claim);
    if (name == NULL || strlen(own->prefix) + strlen(name) > SASL_USER_MAX_BYTES) {
        security_fail(failure, "the token has no user name in its claim '%s'", own->claim);
        return NULL;
    }
    struct buffer user = {0};
    buffer_append(&user, own->prefix, strlen(own->prefix));
    buffer_append(&user, name, strlen(name));
    bool is_foreign = strlen(other->prefix) > strlen(own->prefix) &&
                      view_starts_with(buffer_view(&user), view_text(other->prefix));
    char *copy = is_foreign ? NULL : view_copy_text(buffer_view(&user));
    buffer_free(&user);
    if (is_foreign) {
        security_fail(failure, "the name in the token's claim '%s' has the prefix of claim '%s'",
                      own->claim, other->claim);
    }
    return copy;
}

char *claim_rules_apply(const struct claim_rules *rules, const struct jwt *jwt,
                        struct security_failure *failure)
{
    struct view rest = view_text(rules->required);
    struct view name;
    struct view value;
    while (setting_take_pair(&rest, &name, &value)) {
        if (!has_required(rules->required, jwt, name)) {
            security_fail(failure, "the token's claim '%.*s' lacks the required value",
                          VIEW_PRINT(name));
            return NULL;
        }
    }
    return user_of(rules, jwt, failure);
}
