/* The SCRAM credentials and the ACLs of a manifest. */
#include <assert.h>
#include <stdlib.h>

#include "client/provision/apply.h"
#include "messages/alter_user_scram_credentials.h"

/* A credential that is due. */
struct due_credential {
    const struct manifest_user *user;
    struct scram_credential credential;
    bool exists;
};

struct due_credentials {
    struct due_credential *items;
    int32_t count;
};

/* A client cannot compare passwords. An update covers every credential that the user has, because
 * the old password would otherwise stay valid. */
static void plan_user(struct apply *apply, const struct manifest_user *user,
                      struct scram_credentials existing, struct due_credentials *all)
{
    for (enum scram_mechanism each = SCRAM_SHA_256; each <= SCRAM_SHA_512; each++) {
        struct due_credential due = {user, {each, SCRAM_MIN_ITERATIONS, user->password}};
        EACH(old, existing) {
            due.exists |= old->mechanism == each;
            if (old->mechanism == each && old->iterations > due.credential.iterations &&
                old->iterations <= SCRAM_MAX_ITERATIONS) {
                due.credential.iterations = old->iterations;
            }
        }
        if (due.exists ? apply->updates_passwords : user->has_mechanism[each]) {
            *ARRAY_PUSH(apply->arena, *all) = due;
        }
    }
}

static void set_credentials(struct apply *apply, struct due_credentials all)
{
    struct alter_user_scram_credentials_request request = {0};
    EACH_OF(due, all.items, apply->is_check ? 0 : all.count) {
        struct alter_user_scram_credentials_request one;
        if (!admin_scram_request(apply->client, apply->arena, due->user->name,
                                 (struct scram_credentials){&due->credential, 1}, &one)) {
            apply_outcome(apply, false, due->user->place, "set the password of user %s",
                          due->user->name);
            return;
        }
        assert(one.upsertions_count == 1);
        *ADMIN_PUSH(apply->arena, request.upsertions) = *one.upsertions;
    }
    const struct list_result *results =
        admin_call_list(apply->client, apply->arena, TO_CONTROLLER,
                        (struct channel_request){API_ALTER_USER_SCRAM_CREDENTIALS, &request});
    for (int32_t i = 0; i < all.count; i++) {
        const struct due_credential *due = &all.items[i];
        apply_outcome(
            apply, apply->is_check || client_check_failure(apply->client, results[i].failure),
            due->user->place, "%s user %s for %s", due->exists ? "set the password of" : "create",
            due->user->name, admin_scram_name(due->credential.mechanism));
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
    struct due_credentials due = {0};
    EACH(user, manifest->users) {
        const struct scram_user *found = ARRAY_FIND(existing, user->name);
        plan_user(apply, user, found != NULL ? found->credentials : (struct scram_credentials){0},
                  &due);
    }
    set_credentials(apply, due);
}

static void report_acl(struct apply *apply, const struct manifest_acl *entry, bool is_done)
{
    struct arena *arena = apply->arena;
    struct binding acl = entry->binding;
    apply_outcome(apply, is_done, entry->place, "%s %s to %s %s %s%s%s",
                  manifest_word(arena, binding_permissions, acl.permission), acl.principal,
                  manifest_word(arena, binding_operations, acl.operation),
                  manifest_word(arena, binding_resource_types, acl.resource_type), acl.name,
                  acl.pattern_type == BINDING_LITERAL ? "" : " (prefixed)",
                  same_text(acl.host, "*") ? "" : text_format(arena, " from %s", acl.host));
}

/* Adds the ACLs with this permission that are not among the sorted existing ones. */
static void add_acls(struct apply *apply, struct bindings existing, int permission)
{
    const struct manifest *manifest = apply->manifest;
    struct bindings due = {0};
    struct ints places = {0};
    EACH(acl, manifest->acls) {
        bool is_repeated = acl != manifest->acls.items && binding_compare(acl - 1, acl) == 0;
        if (acl->binding.permission == permission && !is_repeated &&
            (existing.count == 0 || bsearch(acl, existing.items, (size_t)existing.count,
                                            sizeof *existing.items, binding_compare) == NULL)) {
            *ARRAY_PUSH(apply->arena, due) = acl->binding;
            ints_add(apply->arena, &places, (int32_t)(acl - manifest->acls.items));
        }
    }
    const struct list_result *results =
        apply->is_check ? NULL : admin_add_acls(apply->client, apply->arena, due);
    for (int32_t i = 0; i < due.count; i++) {
        report_acl(apply, &manifest->acls.items[places.items[i]],
                   results == NULL || client_check_failure(apply->client, results[i].failure));
    }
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
    add_acls(apply, existing, BINDING_DENY);
    if (apply->counts[APPLY_FAILURE] == failures) {
        add_acls(apply, existing, BINDING_ALLOW);
    }
}
