/* Hash tables in stripes, each with its own lock and its own order of last use. */
#include "broker/quota/ledger.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/list.h"
#include "base/memory.h"

enum { STRIPES = 16, LOG_PERIOD_MS = 60000, IDLE_MS = 3600 * 1000 };

struct entry {
    UT_hash_handle hh;
    struct list_link link;
    uint64_t id[2];
    uint64_t used_ms;
    uint64_t next_log_ms;
    union {
        struct rate_meter meter;
        struct token_bucket bucket;
    };
};

struct stripe {
    pthread_mutex_t lock;
    struct entry *by_id;
    struct list by_use; /* longest unused first */
};

struct quota_ledger {
    struct quota_window window;
    struct quota_window mutation_window;
    uint64_t max_throttle_ms; /* of request and connection quotas */
    uint64_t seed;
    struct stripe stripes[STRIPES];
};

struct quota_ledger *quota_ledger_new(struct quota_window window,
                                      struct quota_window mutation_window, uint64_t seed)
{
    struct quota_ledger *ledger = memory_new_zero(1, sizeof *ledger);
    assert(mutation_window.samples > 0 && mutation_window.sample_ms > 0);
    ledger->window = quota_window_fit(window);
    ledger->mutation_window = mutation_window;
    ledger->max_throttle_ms = window.sample_ms;
    ledger->seed = seed;
    for (int i = 0; i < STRIPES; i++) {
        pthread_mutex_init(&ledger->stripes[i].lock, NULL);
        list_init(&ledger->stripes[i].by_use);
    }
    return ledger;
}

static struct entry *oldest_of(const struct stripe *stripe)
{
    struct list_link *link = list_first(&stripe->by_use);
    return link != NULL ? container_of(link, struct entry, link) : NULL;
}

static void drop(struct stripe *stripe, struct entry *entry)
{
    assert(stripe->by_id != NULL);
    HASH_DEL(stripe->by_id, entry);
    list_remove(&entry->link);
    free(entry);
}

void quota_ledger_free(struct quota_ledger *ledger)
{
    for (int i = 0; ledger != NULL && i < STRIPES; i++) {
        struct stripe *stripe = &ledger->stripes[i];
        struct entry *entry = stripe->by_id;
        HASH_CLEAR(hh, stripe->by_id);
        while (entry != NULL) {
            struct entry *next = entry->hh.next;
            free(entry);
            entry = next;
        }
        pthread_mutex_destroy(&stripe->lock);
    }
    free(ledger);
}

static uint64_t hash(struct view name, uint64_t seed)
{
    return name.data != NULL ? XXH64(name.data, name.length, seed) : XXH64("", 0, seed);
}

struct quota_account quota_ledger_account(const struct quota_ledger *ledger, enum quota_type type,
                                          struct quota_limit limit, struct view user,
                                          struct view client_id)
{
    struct quota_account account = {.rate = limit.rate, .type = type};
    assert(type < QUOTA_TYPES && limit.rate >= 0);
    /* The low bits of the seed tell a name that does not count from an empty one. */
    uint64_t seed = ledger->seed + (uint64_t)type * 4 + (limit.is_per_client_id ? 2 : 0) +
                    (limit.is_per_user ? 1 : 0);
    account.id[0] = hash(limit.is_per_user ? user : VIEW_EMPTY, seed);
    account.id[1] = hash(limit.is_per_client_id ? client_id : VIEW_EMPTY, account.id[0]);
    return account;
}

/* Finds or adds the entry, and moves it to the end of the order of use. */
static struct entry *use(struct stripe *stripe, const struct quota_account *account,
                         uint64_t now_ms)
{
    struct entry *entry = NULL;
    HASH_FIND(hh, stripe->by_id, account->id, sizeof account->id, entry);
    if (entry != NULL) {
        list_remove(&entry->link);
    } else {
        struct entry *oldest = oldest_of(stripe);
        if (oldest != NULL && (oldest->used_ms + IDLE_MS < now_ms ||
                               HASH_COUNT(stripe->by_id) >= QUOTA_MAX_METERS / STRIPES)) {
            drop(stripe, oldest);
        }
        entry = memory_new_zero(1, sizeof *entry);
        memcpy(entry->id, account->id, sizeof entry->id);
        if (account->type != QUOTA_MUTATION) {
            entry->meter.origin_ms = now_ms;
        }
        HASH_ADD(hh, stripe->by_id, id, sizeof entry->id, entry);
    }
    list_push_back(&stripe->by_use, &entry->link);
    /* Another shard may have read the clock later and taken the lock earlier. */
    entry->used_ms = now_ms > entry->used_ms ? now_ms : entry->used_ms;
    return entry;
}

struct quota_verdict quota_ledger_charge(struct quota_ledger *ledger,
                                         const struct quota_account *account, double amount,
                                         enum quota_mode mode, uint64_t now_ms)
{
    struct stripe *stripe = &ledger->stripes[account->id[1] % STRIPES];
    assert(account->rate > 0);
    pthread_mutex_lock(&stripe->lock);
    struct entry *entry = use(stripe, account, now_ms);
    struct quota_verdict verdict =
        account->type == QUOTA_MUTATION
            ? token_bucket_charge(&entry->bucket, ledger->mutation_window, account->rate, amount,
                                  mode, entry->used_ms)
            : rate_meter_charge(&entry->meter, ledger->window, account->rate, amount, mode,
                                entry->used_ms);
    if (verdict.throttle_ms > 0 && now_ms >= entry->next_log_ms) {
        verdict.should_log = true;
        entry->next_log_ms = now_ms + LOG_PERIOD_MS;
    }
    pthread_mutex_unlock(&stripe->lock);
    bool is_bounded = account->type == QUOTA_REQUEST || account->type == QUOTA_CONNECTION;
    if (is_bounded && (uint64_t)verdict.throttle_ms > ledger->max_throttle_ms) {
        verdict.throttle_ms = (int32_t)ledger->max_throttle_ms;
    }
    assert(verdict.is_admitted || verdict.throttle_ms > 0);
    return verdict;
}

void quota_ledger_record(struct quota_ledger *ledger, const struct quota_account *account,
                         double amount, uint64_t now_ms)
{
    struct stripe *stripe = &ledger->stripes[account->id[1] % STRIPES];
    assert(account->rate > 0 && account->type != QUOTA_MUTATION);
    pthread_mutex_lock(&stripe->lock);
    struct entry *entry = use(stripe, account, now_ms);
    rate_meter_charge(&entry->meter, ledger->window, account->rate, amount, QUOTA_PERMISSIVE,
                      entry->used_ms);
    pthread_mutex_unlock(&stripe->lock);
}

double quota_ledger_burst(const struct quota_ledger *ledger, const struct quota_account *account)
{
    assert(account->type != QUOTA_MUTATION);
    return rate_meter_burst(ledger->window, account->rate);
}

size_t quota_ledger_count(struct quota_ledger *ledger)
{
    size_t count = 0;
    for (int i = 0; i < STRIPES; i++) {
        pthread_mutex_lock(&ledger->stripes[i].lock);
        count += HASH_COUNT(ledger->stripes[i].by_id);
        pthread_mutex_unlock(&ledger->stripes[i].lock);
    }
    assert(count <= QUOTA_MAX_METERS);
    return count;
}
