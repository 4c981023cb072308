/* PeerShareWakeup keeps a member of an ordered queue from waiting at idle brokers.
 *
 * librdkafka, and Java with record_limit, fetch from one broker after the other, and send their
 * acknowledgements separately. When those free a key's next record, the leader notifies the other
 * brokers, which cut the member's waits for a moment. Its own are not cut, so a member whose record
 * went to another one waits here. Idle members cause no wakeups. */
#include <stdlib.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "features/queues/api/fetch_state.h"
#include "features/queues/api/handlers.h"
#include "features/queues/shard_state.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "messages/peer_placement.h"

enum { WOKEN_MS = 200, WAKEUP_INTERVAL_MS = 100, WOKEN_WAIT_MS = 2, CALL_TIMEOUT_MS = 1000 };

void share_fetch_begin_wait(struct share_fetch *fetch)
{
    struct shard *home = fetch->request->home;
    bool is_woken = clock_monotonic_ms() < atomic_load(&fetch->session->woken_until_ms);
    list_push_back(&home->share->waiting, &fetch->waiting);
    shard_timer_set(home, &fetch->deadline,
                    min_u64((uint64_t)fetch->max_wait_ms, is_woken ? WOKEN_WAIT_MS : UINT64_MAX));
}

static void sent(struct node_call *call, const void *response)
{
    (void)response; /* a lost wakeup only costs a wait */
    free(call);
}

void share_fetch_wake_member(struct share_fetch *fetch)
{
    struct shard *home = fetch->request->home;
    const struct cluster_image *cluster = home->metadata->cluster;
    bool has_freed = false;
    for (size_t i = 0; i < fetch->part_count; i++) {
        has_freed |= fetch->parts[i].has_freed;
    }
    if (!has_freed || home->share->is_stopped ||
        clock_monotonic_ms() < atomic_load(&fetch->session->next_wakeup_ms)) {
        return;
    }
    atomic_store(&fetch->session->next_wakeup_ms, clock_monotonic_ms() + WAKEUP_INTERVAL_MS);
    const struct peer_share_wakeup_request message = {fetch->group, fetch->member};
    for (int32_t i = 0; i < cluster->broker_count; i++) {
        int32_t node = cluster->brokers[i].id;
        if (node != home->broker->node_id && peers_is_alive(home->broker, node)) {
            struct node_call *call = memory_new(sizeof *call);
            *call = (struct node_call){node, API_PEER_SHARE_WAKEUP, 0, CALL_TIMEOUT_MS, sent};
            node_call(home, call, &message);
        }
    }
}

struct wakeup {
    struct mail mail;
    uint64_t holder;
};

static void end_waits(struct shard *shard, struct mail *mail)
{
    struct wakeup *wakeup = container_of(mail, struct wakeup, mail);
    LIST_EACH(struct share_fetch, fetch, &shard->share->waiting, waiting) {
        if (fetch->session->holder == wakeup->holder && fetch->deadline.set) {
            shard_timer_set(shard, &fetch->deadline, 0);
        }
    }
    free(wakeup);
}

void peer_share_wakeup_handle(struct request *request)
{
    const struct peer_share_wakeup_request *message = request->message;
    struct share_session *session = NULL;
    if (message->member_id.length <= SHARE_MEMBER_ID_MAX_BYTES &&
        !request->home->share->is_stopped) {
        session = share_session_find(request, message->group_id, message->member_id);
    }
    uint64_t now_ms = clock_monotonic_ms();
    if (session != NULL && atomic_exchange(&session->woken_until_ms, now_ms + WOKEN_MS) <= now_ms) {
        struct wakeup *wakeup = memory_new(sizeof *wakeup);
        *wakeup = (struct wakeup){.mail.run = end_waits, .holder = session->holder};
        shard_post(atomic_load(&session->home), &wakeup->mail);
    }
    share_session_unref(session);
    request_answer(request, request->home, &peer_share_wakeup_response_default);
}
