/* Reads and checks the authorizer's keys. */
#include "broker/authorizer/authorizer.h"

#include <assert.h>
#include <string.h>

#include "base/log.h"
#include "base/view_split.h"
#include "broker/config/value.h"

struct authorizer {
    enum acl_policy policy;
    struct view *super_users; /* without "User:" */
    size_t super_user_count;
    struct view *super_groups; /* without "Group:" */
    size_t super_group_count;
};

/* These differ only in where they keep the ACLs. Confluent's ConfluentServerAuthorizer adds role
 * bindings if a key asks for them. */
static const char *const class_names[] = {
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "kafka.security.authorizer.AclAuthorizer",
    "kafka.security.auth.SimpleAclAuthorizer",
    "io.confluent.kafka.security.authorizer.ConfluentServerAuthorizer",
};

static bool is_known_class(struct view name)
{
    for (size_t i = 0; i < sizeof class_names / sizeof *class_names; i++) {
        if (view_is(name, class_names[i])) {
            return true;
        }
    }
    return false;
}

static bool uses_only_acls(const struct config *config)
{
    const char *key = "confluent.authorizer.access.rule.providers";
    struct view providers = config_trim(config_extra(config, key));
    if (providers.length == 0 || view_is(providers, "ZK_ACL") || view_is(providers, "KRAFT_ACL")) {
        return true;
    }
    log_error("config", "%s=%.*s is not supported: only KRAFT_ACL and ZK_ACL are.", key,
              VIEW_PRINT(providers));
    return false;
}

static bool add_super_user(struct authorizer *authorizer, struct view principal)
{
    const struct view prefix = VIEW_LITERAL(ACL_USER_PREFIX);
    if (principal.length == 0) {
        return true;
    }
    if (memchr(principal.data, ':', principal.length) == NULL) {
        log_error("config", "super.users: \"%.*s\" is not a principal. Write it as User:%.*s.",
                  VIEW_PRINT(principal), VIEW_PRINT(principal));
        return false;
    }
    if (view_starts_with(principal, VIEW_LITERAL(ACL_GROUP_PREFIX))) {
        size_t length = strlen(ACL_GROUP_PREFIX);
        authorizer->super_groups[authorizer->super_group_count++] =
            view_slice(principal, length, principal.length - length);
        return true;
    }
    if (!view_starts_with(principal, prefix)) {
        log_warn("config",
                 "super.users: %.*s matches no client, because it is not User:NAME or Group:NAME.",
                 VIEW_PRINT(principal));
        return true;
    }
    if (memmem(principal.data, principal.length, ",User:", strlen(",User:")) != NULL) {
        log_warn("config", "super.users: %.*s is one principal. Separate several with semicolons.",
                 VIEW_PRINT(principal));
    }
    authorizer->super_users[authorizer->super_user_count++] =
        view_slice(principal, prefix.length, principal.length - prefix.length);
    return true;
}

static enum status read_super_users(struct authorizer *authorizer, struct view text,
                                    struct arena *arena)
{
    size_t capacity = text.length / strlen(ACL_USER_PREFIX) + 1;
    authorizer->super_users = arena_take(arena, capacity, sizeof *authorizer->super_users);
    authorizer->super_groups = arena_take(arena, capacity, sizeof *authorizer->super_groups);
    if (authorizer->super_users == NULL || authorizer->super_groups == NULL) {
        log_error("config", "super.users is too long.");
        return STATUS_LIMIT;
    }
    while (text.length > 0) {
        if (!add_super_user(authorizer, config_trim(view_take_field(&text, ';')))) {
            return STATUS_INVALID;
        }
    }
    assert(authorizer->super_user_count <= capacity);
    return STATUS_OK;
}

enum status authorizer_open(const struct config *config, struct arena *arena,
                            const struct authorizer **authorizer)
{
    struct view name = config_trim(config_text(config, CONFIG_AUTHORIZER_CLASS_NAME));
    assert(*authorizer == NULL);
    if (name.length == 0) {
        if (config_text(config, CONFIG_SUPER_USERS).length > 0 ||
            config_origin(config, CONFIG_ALLOW_EVERYONE_IF_NO_ACL_FOUND) != CONFIG_ORIGIN_DEFAULT) {
            log_info("config", "super.users and allow.everyone.if.no.acl.found have no effect "
                               "without authorizer.class.name: every client may do everything.");
        }
        return STATUS_OK;
    }
    if (!is_known_class(name)) {
        log_error("config",
                  "authorizer.class.name=%.*s is not supported: Java classes cannot be loaded. "
                  "For ACLs, set it to %s.",
                  VIEW_PRINT(name), class_names[0]);
        return STATUS_UNSUPPORTED;
    }
    if (!uses_only_acls(config)) {
        return STATUS_UNSUPPORTED;
    }
    struct authorizer *made = arena_require(arena, 1, sizeof *made);
    made->policy = config_bool(config, CONFIG_ALLOW_EVERYONE_IF_NO_ACL_FOUND) ? ACL_POLICY_ALLOW
                                                                              : ACL_POLICY_DENY;
    *authorizer = made;
    return read_super_users(made, config_text(config, CONFIG_SUPER_USERS), arena);
}

enum acl_policy authorizer_policy(const struct authorizer *authorizer,
                                  const struct principal *principal)
{
    assert(principal->user.data != NULL);
    if (authorizer == NULL) {
        return ACL_POLICY_UNRESTRICTED;
    }
    for (size_t i = 0; i < authorizer->super_user_count; i++) {
        if (view_equal(authorizer->super_users[i], principal->user)) {
            return ACL_POLICY_UNRESTRICTED;
        }
    }
    for (size_t i = 0; i < authorizer->super_group_count; i++) {
        if (principal_has_group(principal, authorizer->super_groups[i])) {
            return ACL_POLICY_UNRESTRICTED;
        }
    }
    return authorizer->policy;
}

size_t authorizer_super_groups(const struct authorizer *authorizer)
{
    return authorizer != NULL ? authorizer->super_group_count : 0;
}
