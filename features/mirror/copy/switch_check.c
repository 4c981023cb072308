/* The checks for a switch of the clients' address from the source to this cluster. */
#include <string.h>

#include "client/admin/cluster.h"
#include "client/admin/transactions.h"
#include "client/admin/users.h"
#include "features/mirror/copy/coordinator.h"

/* Cluster id and topic ids are equal on both sides, so the mirror looks for itself at the source.
 * Its copy would otherwise seem complete once the source's address leads here. */
const char *mirror_identity_fault(struct mirror_session *session, struct arena *arena)
{
    const struct mirror_record *mirror = session->host->mirror;
    struct describe_mirrors_response response;
    struct cluster_info local;
    if (!mirror->keeps_identity) {
        return NULL;
    }
    if (!client_cluster(session->local, arena, &local)) {
        return client_failure(session->local).message;
    }
    struct view id = mirror_source_id(session, arena);
    if (identity_of_text(view_text(local.id), id) != IDENTITY_SAME) {
        return text_format(arena,
                           "its cluster id is '%.*s', but this cluster's is '%s'. Start an empty "
                           "cluster with that cluster.id, or create the mirror again without "
                           "--keep-identity.",
                           VIEW_PRINT(id), local.id != NULL ? local.id : "");
    }
    if (!client_request(session->source, TO_ANY, API_DESCRIBE_MIRRORS,
                        &(struct describe_mirrors_request){mirror->name}, arena, &response) ||
        !client_check(session->source, response.error_code, VIEW_NULL)) {
        struct failure failure = client_failure(session->source);
        return failure.code == KAFKA_UNSUPPORTED_VERSION ? NULL : failure.message;
    }
    EACH_FIELD(found, response.mirrors) {
        if (found->state < MIRROR_PROMOTED && view_equal(found->source, mirror->source)) {
            return "its address leads to this cluster. Give the mirror an address that is not "
                   "switched, with `alter --from`.";
        }
    }
    return NULL;
}

static bool list_transactions(struct mirror_round *round, struct transaction_infos *found)
{
    const struct transaction_filter all = {.min_duration_ms = -1};
    *found = (struct transaction_infos){0};
    return admin_list_transactions(round->session->source, round->arena, &all, found);
}

/* The lookup creates __transaction_state. A failed attempt is repeated in the next round. */
static void start_coordinators(struct client *local, const char *transactional_id)
{
    client_connect(local, TO_TRANSACTION(transactional_id), 0, client_retry_start(local).deadline);
}

/* Kafka lists transactions from 3.0 on. */
bool mirror_await_commits(struct mirror_round *round)
{
    struct mirror_session *session = round->session;
    struct transaction_infos found;
    if (!session->host->mirror->keeps_identity) {
        return true;
    }
    if (!list_transactions(round, &found)) {
        struct failure failure = client_failure(session->source);
        return failure.code == KAFKA_UNSUPPORTED_VERSION ||
               mirror_problem(session, NULL, "Cannot list the source's transactions",
                              failure.message);
    }
    round->transactions = found;
    if (found.count > 0) {
        start_coordinators(session->local, found.items->id);
    }
    EACH(transaction, found) {
        if (strcmp(transaction->state, "PrepareCommit") == 0) {
            losses_add(&session->report.pending, "Transactional id %s: its commit is not complete.",
                       transaction->id);
        }
    }
    return found.is_complete ||
           mirror_problem(session, NULL, "A transaction coordinator of the source is offline.",
                          NULL);
}

static void list_topics(struct mirror_round *round, struct losses *restarts)
{
    EACH(topic, round->topics) {
        const struct mirror_topic_status *local = ARRAY_FIND(round->status->topics, topic->name);
        if (local == NULL && !topic->is_internal && !text_starts_with(topic->name, "__")) {
            losses_add(restarts, "The clients of topic %s: this mirror does not copy it.",
                       topic->name);
        } else if (local != NULL &&
                   identity_of_uuid(local->definition->topic_id, topic->id) == IDENTITY_DIFFERENT) {
            losses_add(restarts,
                       "The clients of topic %s: it has another id here, because a topic of its "
                       "name may have been deleted here.",
                       topic->name);
        }
    }
}

static bool has_mechanism(const struct scram_user *user, enum scram_mechanism mechanism)
{
    EACH(credential, user->credentials) {
        if (credential->mechanism == mechanism) {
            return true;
        }
    }
    return false;
}

static void list_users(struct mirror_round *round, struct losses *restarts)
{
    struct mirror_session *session = round->session;
    struct scram_users theirs;
    struct scram_users ours = {0};
    struct client *failed = NULL;
    if (!admin_describe_scram(session->source, round->arena, NULL, &theirs)) {
        failed = session->source;
    } else if (!admin_describe_scram(session->local, round->arena, NULL, &ours)) {
        failed = session->local;
    }
    if (failed != NULL) {
        losses_add(restarts, "Any SCRAM users that this cluster lacks. They cannot be listed: %s",
                   client_failure(failed).message);
        return;
    }
    EACH(user, theirs) {
        const struct scram_user *local = ARRAY_FIND(ours, user->name);
        EACH(credential, user->credentials) {
            if (local == NULL || !has_mechanism(local, credential->mechanism)) {
                losses_add(restarts,
                           "User %s: it has no %s credential here. See `ottla user import`.",
                           user->name, admin_scram_name(credential->mechanism));
            }
        }
    }
}

void mirror_list_restarts(struct mirror_round *round)
{
    struct losses *restarts = &round->session->report.restarts;
    struct transaction_infos found;
    list_users(round, restarts);
    if (!round->session->host->mirror->keeps_identity) {
        losses_add(restarts, "All clients: the mirror was created without --keep-identity.");
        return;
    }
    list_topics(round, restarts);
    if (!list_transactions(round, &found) || !found.is_complete) {
        losses_add(restarts, "Any transactional producers. The source does not list them all.");
    }
}
