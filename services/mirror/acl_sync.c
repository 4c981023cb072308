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

static bool apply(struct mirror_session *session, struct arena *arena, struct bindings source,
                  struct buffer *at_source)
{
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
    if (!change(session->local, arena, deleted, admin_delete_acls)) {
        return false;
    }
    memo_replace(earlier, at_source);
    return change(session->local, arena, added, admin_create_acls);
}

void mirror_sync_acls(struct mirror_session *session, struct arena *arena)
{
    struct bindings source = {0};
    struct buffer at_source = {0};
    assert(session->host->mirror->copies_acls);
    if (!list_acls(session->source, arena, &source, &at_source)) {
        mirror_problem(session, NULL, "Cannot read the source's ACLs",
                       client_failure(session->source).message);
    } else if (!apply(session, arena, source, &at_source)) {
        mirror_problem(session, NULL, "Cannot write the ACLs",
                       client_failure(session->local).message);
    }
    buffer_free(&at_source);
}
