/* Copies the ACLs of topics, groups and transactional ids. An ACL is deleted here only if an
 * earlier round saw it at the source; its mark tells that to the next coordinator. The others
 * follow only in a switch, and only if the nodes are super users, whom the source cannot lock
 * out. */
#include <assert.h>
#include <stdlib.h>

#include "client/admin/acls.h"
#include "features/mirror/copy/coordinator.h"
#include "features/mirror/copy/memo.h"
#include "protocol/crc32c.h"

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

/* It is stored, and never 0. */
static int64_t mark_of(const struct mirror_round *round)
{
    return INT64_C(1) << 32 | crc32c(round->source_id);
}

/* `others` gets those of the cluster, of tokens and of users. A `mark` of 0 matches all. */
static bool list_acls(struct client *client, struct arena *arena, int64_t mark,
                      struct bindings *acls, struct buffer *memo, struct bindings *others)
{
    const struct binding any = {BINDING_ANY, NULL,        BINDING_ANY, NULL,
                                NULL,        BINDING_ANY, BINDING_ANY, mark};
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
        } else {
            *ARRAY_PUSH(arena, *others) = *acl;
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

static bool add_others(struct mirror_round *round, struct bindings source, struct bindings local)
{
    struct mirror_host *host = round->session->host;
    struct bindings added = {0};
    bool copies = host->mirror->keeps_identity && host->takes_cluster_acls(host);
    ARRAY_SORT(local, binding_compare);
    EACH(acl, source) {
        if (local.count > 0 &&
            bsearch(acl, local.items, (size_t)local.count, sizeof *acl, binding_compare) != NULL) {
            continue;
        }
        *ARRAY_PUSH(round->arena, added) = *acl;
        if (!copies) {
            losses_add(
                &round->session->report.warnings, "The ACL %s %s of %s on %s %s is not copied%s",
                binding_name(binding_permissions, acl->permission),
                binding_name(binding_operations, acl->operation), acl->principal,
                binding_name(binding_resource_types, acl->resource_type), acl->name,
                host->mirror->keeps_identity ? ", because super.users is not set here." : ".");
        }
    }
    return !copies || !round->is_final ||
           change(round->session->local, round->arena, added, admin_create_acls);
}

static bool recall_copies(struct mirror_round *round)
{
    struct mirror_memos *memos = &round->session->host->memos;
    memos->has_acls =
        memos->has_acls || list_acls(round->session->local, round->arena, mark_of(round),
                                     &(struct bindings){0}, &memos->acls, &(struct bindings){0});
    return memos->has_acls;
}

static bool apply(struct mirror_round *round, struct bindings source, struct buffer *at_source,
                  struct bindings source_others)
{
    struct mirror_session *session = round->session;
    struct arena *arena = round->arena;
    struct bindings local = {0};
    struct bindings added = {0};
    struct bindings deleted = {0};
    struct buffer here = {0};
    struct buffer *earlier = &session->host->memos.acls;
    struct bindings others = {0};
    if (!recall_copies(round) || !list_acls(session->local, arena, 0, &local, &here, &others) ||
        (round->is_thorough && !add_others(round, source_others, others))) {
        buffer_free(&here);
        return false;
    }
    EACH(acl, source) {
        bool needs_mark = !round->is_read_only && !memo_has(earlier, hash_of(acl));
        if (needs_mark || !memo_has(&here, hash_of(acl))) {
            acl->copy_mark = mark_of(round);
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
    struct bindings others = {0};
    struct buffer at_source = {0};
    assert(session->host->mirror->copies_acls);
    if (!list_acls(session->source, round->arena, 0, &source, &at_source, &others) ||
        !mirror_confirm_source(round, round->witness)) {
        report_failure(round, "Cannot read the source's ACLs", client_failure(session->source));
    } else if (!apply(round, source, &at_source, others)) {
        report_failure(round, "Cannot write the ACLs", client_failure(session->local));
    }
    buffer_free(&at_source);
}

bool mirror_compare_access(struct mirror_round *round, bool *opens)
{
    struct mirror_session *session = round->session;
    struct losses unenforced = {round->arena};
    struct bindings acls = {0};
    struct buffer hashes = {0};
    session->host->check_acls(session->host, 1, &unenforced);
    *opens = false;
    if (unenforced.count == 0) {
        return true;
    }
    bool is_listed =
        list_acls(session->source, round->arena, 0, &acls, &hashes, &(struct bindings){0});
    buffer_free(&hashes);
    int code = is_listed ? KAFKA_NONE : client_failure(session->source).code;
    *opens = is_listed ? acls.count > 0 : code == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    return is_listed || *opens || code == KAFKA_SECURITY_DISABLED ||
           code == KAFKA_UNSUPPORTED_VERSION;
}
