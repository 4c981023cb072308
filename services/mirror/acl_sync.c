/* Copies the ACLs of topics, groups and transactional ids. Those of the cluster stay local, so that
 * the source cannot lock out this cluster's nodes and operators. An ACL is deleted here only if an
 * earlier round saw it at the source. */
#include <assert.h>

#include "client/admin/acls.h"
#include "services/mirror/coordinator.h"
#include "services/mirror/memo.h"

enum { RESOURCE_TOPIC = 2, RESOURCE_GROUP = 3, RESOURCE_TRANSACTIONAL_ID = 5 };
enum { ACLS_PER_REQUEST = 1000 };

static uint64_t hash_of(const struct binding *acl)
{
    assert(acl->name != NULL && acl->principal != NULL && acl->host != NULL);
    const int8_t numbers[] = {acl->resource_type, acl->pattern_type, acl->operation,
                              acl->permission};
    uint64_t hash = memo_hash(0, (struct view){(const uint8_t *)numbers, sizeof numbers});
    hash = memo_hash(memo_hash(hash, view_text(acl->name)), view_text(acl->principal));
    return memo_hash(hash, view_text(acl->host));
}

static bool list_acls(struct client *client, struct arena *arena, struct bindings *acls,
                      struct buffer *memo)
{
    const struct binding any = {BINDING_ANY, NULL,        BINDING_ANY, NULL,
                                NULL,        BINDING_ANY, BINDING_ANY};
    struct bindings all = {0};
    struct buffer hashes = {0};
    if (!admin_describe_acls(client, arena, &any, &all)) {
        return false;
    }
    EACH(acl, all) {
        if (acl->resource_type == RESOURCE_TOPIC || acl->resource_type == RESOURCE_GROUP ||
            acl->resource_type == RESOURCE_TRANSACTIONAL_ID) {
            *ARRAY_PUSH(arena, *acls) = *acl;
            memo_add(&hashes, hash_of(acl));
        }
    }
    memo_replace(memo, &hashes);
    return true;
}

static bool change(struct client *client, struct arena *arena, struct bindings acls,
                   bool (*request)(struct client *, struct arena *, struct bindings))
{
    for (int32_t i = 0; i < acls.count; i += ACLS_PER_REQUEST) {
        int32_t count = acls.count - i < ACLS_PER_REQUEST ? acls.count - i : ACLS_PER_REQUEST;
        if (!request(client, arena, (struct bindings){acls.items + i, count})) {
            return false;
        }
    }
    return true;
}

static bool apply(struct mirror_round *round, struct bindings source, struct buffer *at_source)
{
    struct mirror_session *session = round->session;
    struct arena *arena = round->arena;
    struct bindings local = {0};
    struct bindings added = {0};
    struct bindings deleted = {0};
    struct buffer here = {0};
    struct buffer *earlier = &session->host->memos.acls;
    if (!list_acls(session->local, arena, &local, &here)) {
        return false;
    }
    EACH(acl, source) {
        if (!memo_has(&here, hash_of(acl))) {
            *ARRAY_PUSH(arena, added) = *acl;
        }
    }
    EACH(acl, local) {
        if (memo_has(earlier, hash_of(acl)) && !memo_has(at_source, hash_of(acl))) {
            *ARRAY_PUSH(arena, deleted) = *acl;
        }
    }
    buffer_free(&here);
    if (round->is_read_only) {
        if (added.count + deleted.count > 0) {
            losses_add(&session->report.pending, "Changes of ACLs are not copied yet.");
        }
        return true;
    }
    if (!change(session->local, arena, deleted, admin_delete_acls)) {
        return false;
    }
    memo_replace(earlier, at_source);
    return change(session->local, arena, added, admin_create_acls);
}

static void report_failure(struct mirror_round *round, const char *action, struct failure failure)
{
    if (failure.code == KAFKA_SECURITY_DISABLED ||
        failure.code == KAFKA_CLUSTER_AUTHORIZATION_FAILED) {
        mirror_lasting_problem(round, NULL, action, failure.message);
    } else {
        mirror_problem(round->session, NULL, action, failure.message);
    }
}

void mirror_sync_acls(struct mirror_round *round)
{
    struct mirror_session *session = round->session;
    struct bindings source = {0};
    struct buffer at_source = {0};
    assert(session->host->mirror->copies_acls);
    if (!list_acls(session->source, round->arena, &source, &at_source) ||
        !mirror_confirm_source(round, round->witness)) {
        report_failure(round, "Cannot read the source's ACLs", client_failure(session->source));
    } else if (!apply(round, source, &at_source)) {
        report_failure(round, "Cannot write the ACLs", client_failure(session->local));
    }
    buffer_free(&at_source);
}

bool mirror_opens_access(struct mirror_round *round)
{
    struct mirror_session *session = round->session;
    struct losses unenforced = {round->arena};
    struct bindings acls = {0};
    struct buffer hashes = {0};
    session->host->check_acls(session->host, 1, &unenforced);
    if (unenforced.count == 0) {
        return false;
    }
    bool is_listed = list_acls(session->source, round->arena, &acls, &hashes);
    buffer_free(&hashes);
    return is_listed ? acls.count > 0
                     : client_failure(session->source).code == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}
