/* The SCRAM credentials and the ACLs of a manifest. */
#include <stdlib.h>

#include "client/provision/apply.h"

/* A client cannot compare passwords. An update covers every credential that the user has, because
 * the old password would otherwise stay valid. */
static void apply_user(struct apply *apply, const struct manifest_user *user,
                       struct scram_credentials existing)
{
    for (enum scram_mechanism each = SCRAM_SHA_256; each <= SCRAM_SHA_512; each++) {
        struct scram_credential change = {each, SCRAM_MIN_ITERATIONS, user->password};
        bool exists = false;
        EACH(old, existing) {
            exists |= old->mechanism == each;
            if (old->mechanism == each && old->iterations > change.iterations &&
                old->iterations <= SCRAM_MAX_ITERATIONS) {
                change.iterations = old->iterations;
            }
        }
        if (!apply->is_cut_off && (exists ? apply->updates_passwords : user->has_mechanism[each])) {
            apply_outcome(
                apply,
                apply->is_check || admin_alter_scram(apply->client, apply->arena, user->name,
                                                     (struct scram_credentials){&change, 1}),
                user->place, "%s user %s for %s", exists ? "set the password of" : "create",
                user->name, admin_scram_name(each));
        }
    }
}

void apply_users(struct apply *apply)
{
    const struct manifest *manifest = apply->manifest;
    struct scram_users existing;
    if (manifest->users.count == 0) {
        return;
    }
    if (!admin_describe_scram(apply->client, apply->arena, NULL, &existing)) {
        apply_outcome(apply, false, manifest->users.items->place, "list the users");
        return;
    }
    EACH(user, manifest->users) {
        const struct scram_user *found = ARRAY_FIND(existing, user->name);
        apply_user(apply, user, found != NULL ? found->credentials : (struct scram_credentials){0});
    }
}

static void add_acl(struct apply *apply, const struct manifest_acl *entry)
{
    struct arena *arena = apply->arena;
    struct binding acl = entry->binding;
    apply_outcome(apply,
                  apply->is_check ||
                      admin_create_acls(apply->client, arena, (struct bindings){&acl, 1}),
                  entry->place, "%s %s to %s %s %s%s%s",
                  manifest_word(arena, binding_permissions, acl.permission), acl.principal,
                  manifest_word(arena, binding_operations, acl.operation),
                  manifest_word(arena, binding_resource_types, acl.resource_type), acl.name,
                  acl.pattern_type == BINDING_LITERAL ? "" : " (prefixed)",
                  same_text(acl.host, "*") ? "" : text_format(arena, " from %s", acl.host));
}

/* Denials come first, and nothing is allowed after one has failed, so that no moment allows more
 * than the file. */
void apply_acls(struct apply *apply)
{
    const struct manifest *manifest = apply->manifest;
    const struct binding all = {BINDING_ANY, NULL,        BINDING_ANY, NULL,
                                NULL,        BINDING_ANY, BINDING_ANY};
    struct bindings existing = {0};
    int failures = apply->counts[APPLY_FAILURE];
    if (manifest->acls.count == 0 || apply->is_cut_off) {
        return;
    }
    if (!admin_describe_acls(apply->client, apply->arena, &all, &existing)) {
        apply_outcome(apply, false, manifest->acls.items->place, "use ACLs");
        return;
    }
    ARRAY_SORT(existing, binding_compare);
    for (int permission = BINDING_DENY; permission <= BINDING_ALLOW; permission++) {
        EACH(acl, manifest->acls) {
            bool is_repeated = acl != manifest->acls.items && binding_compare(acl - 1, acl) == 0;
            if (acl->binding.permission == permission && !is_repeated &&
                apply->counts[APPLY_FAILURE] == failures &&
                (existing.count == 0 || bsearch(acl, existing.items, (size_t)existing.count,
                                                sizeof *existing.items, binding_compare) == NULL)) {
                add_acl(apply, acl);
            }
        }
    }
}
