/* Shards publish their counts in steps, so ordinary requests write nothing that shards share. The
 * largest clients of each kind are kept in a Space-Saving table (Metwally et al., 2005).
 *
 * A client is small if it has made at most 1/256 of the share, or 1/16 as much as the largest
 * one. Its request may add at most 1/16 of the share. If loaded state exceeds the share, the
 * last quarter begins above it. For groups, half of that quarter is kept for the members of
 * groups that have offsets, so that dead groups cannot lock a running application out.
 *
 * Stored state does not say who made it. So there a client's count halves every 5 minutes for
 * producers, every hour for transactions, and every 6 hours for groups. */
#include "broker/net/clients/client_memory.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/net/shard.h"
#include "broker/node.h"
#include "io/clock.h"
#include "io/problems.h"

enum { PUBLISH_BYTES = 64 * 1024, TABLE_CLIENTS = 256, MINUTE_MS = 60000 };
enum { RESERVE_PART = 4, SMALL_DEMAND_PART = 16, SMALL_CLIENT_PART = 256, TOP_CLIENT_PART = 16 };
enum { MIN_LED_PART = 3, GROWTH_WARNING_MS = 60 * MINUTE_MS };

static const struct {
    const char *name;
    const char *subject;
    unsigned sixteenths;   /* of the budget */
    uint64_t half_life_ms; /* of a client's count; 0: its claims end */
} kinds[CLIENT_KINDS] = {
    [CLIENT_WAITING] = {"waiting", "waiting requests", 2, 0},
    [CLIENT_RESPONSES] = {"responses", "unsent records", 2, 0},
    [CLIENT_SESSIONS] = {"sessions", "sessions", 1, 0},
    [CLIENT_PRODUCERS] = {"producers", "producer state", 4, (uint64_t)5 * MINUTE_MS},
    [CLIENT_GROUPS] = {"groups", "groups", 6, (uint64_t)360 * MINUTE_MS},
    [CLIENT_TRANSACTIONS] = {"transactions", "transactional ids", 2, (uint64_t)60 * MINUTE_MS},
};

struct client_count {
    uint64_t client;
    size_t bytes;           /* since it entered the table */
    size_t inherited_bytes; /* from the client that it replaced */
    struct client_label label;
};

struct share {
    size_t max_bytes;
    _Atomic int64_t used_bytes;
    atomic_int hosted;
    atomic_int led;

    /* Under the lock. */
    struct client_count *clients;
    size_t client_count;
    size_t loaded_bytes; /* the min use since the last load */
    uint64_t rejections;
    uint64_t halved_ms;
    uint64_t next_growth_log_ms;
};

/* Two cache lines, so that neighbours share none of the counts. */
struct unpublished {
    int64_t bytes[16];
};

struct client_memory {
    pthread_mutex_t lock;
    struct share shares[CLIENT_KINDS];
    struct unpublished shards[];
};

struct client_memory *client_memory_new(uint64_t budget_bytes, int shard_count)
{
    struct client_memory *memory =
        memory_new_zero(1, sizeof *memory + (size_t)shard_count * sizeof memory->shards[0]);
    pthread_mutex_init(&memory->lock, NULL);
    for (int kind = 0; kind < CLIENT_KINDS; kind++) {
        memory->shares[kind].max_bytes = (size_t)(budget_bytes / 16 * kinds[kind].sixteenths);
        memory->shares[kind].halved_ms = clock_monotonic_ms();
    }
    return memory;
}

void client_memory_free(struct client_memory *memory)
{
    if (memory == NULL) {
        return;
    }
    for (int kind = 0; kind < CLIENT_KINDS; kind++) {
        free(memory->shares[kind].clients);
    }
    pthread_mutex_destroy(&memory->lock);
    free(memory);
}

/* ---- Counts --------------------------------------------------------------------------------- */

static void publish(struct client_memory *memory, const struct shard *shard, int kind)
{
    int64_t *own = &memory->shards[shard->number].bytes[kind];
    if (*own != 0) {
        atomic_fetch_add_explicit(&memory->shares[kind].used_bytes, *own, memory_order_relaxed);
        *own = 0;
    }
}

void client_memory_add(struct shard *shard, enum client_memory_kind kind, int64_t bytes)
{
    struct client_memory *memory = shard->broker->client_memory;
    if (memory == NULL) {
        return;
    }
    int64_t own = memory->shards[shard->number].bytes[kind] += bytes;
    if (own >= PUBLISH_BYTES || own <= -PUBLISH_BYTES) {
        publish(memory, shard, kind);
    }
}

void client_memory_tick(struct shard *shard)
{
    for (int kind = 0; shard->broker->client_memory != NULL && kind < CLIENT_KINDS; kind++) {
        publish(shard->broker->client_memory, shard, kind);
    }
}

static size_t used_of(const struct share *share, int64_t unpublished_bytes)
{
    int64_t bytes = atomic_load_explicit(&share->used_bytes, memory_order_relaxed);
    return (size_t)max_i64(bytes + unpublished_bytes, 0);
}

static size_t limit_of(const struct share *share)
{
    int hosted = atomic_load_explicit(&share->hosted, memory_order_relaxed);
    int led = atomic_load_explicit(&share->led, memory_order_relaxed);
    if (led >= hosted) {
        return share->max_bytes;
    }
    return max_u64(share->max_bytes / (size_t)hosted * (size_t)led,
                   share->max_bytes / MIN_LED_PART);
}

size_t client_memory_used(const struct shard *shard, enum client_memory_kind kind)
{
    const struct client_memory *memory = shard->broker->client_memory;
    if (memory == NULL) {
        return 0;
    }
    return used_of(&memory->shares[kind], memory->shards[shard->number].bytes[kind]);
}

size_t client_memory_limit(const struct shard *shard, enum client_memory_kind kind)
{
    const struct client_memory *memory = shard->broker->client_memory;
    return memory != NULL ? limit_of(&memory->shares[kind]) : SIZE_MAX / 4;
}

bool client_memory_is_tight(const struct shard *shard, enum client_memory_kind kind)
{
    return client_memory_used(shard, kind) > client_memory_limit(shard, kind) / 2;
}

void client_memory_host(struct shard *shard, enum client_memory_kind kind, int hosted, int led)
{
    struct client_memory *memory = shard->broker->client_memory;
    if (memory != NULL) {
        atomic_fetch_add(&memory->shares[kind].hosted, hosted);
        atomic_fetch_add(&memory->shares[kind].led, led);
    }
}

void client_memory_loaded(struct shard *shard, enum client_memory_kind kind)
{
    struct client_memory *memory = shard->broker->client_memory;
    if (memory != NULL) {
        pthread_mutex_lock(&memory->lock);
        memory->shares[kind].loaded_bytes = client_memory_used(shard, kind);
        pthread_mutex_unlock(&memory->lock);
    }
}

/* ---- Clients -------------------------------------------------------------------------------- */

struct view client_id_stem(struct view client_id)
{
    size_t word = 0; /* the separator before the current word */
    for (size_t i = 0; i < client_id.length; i++) {
        uint8_t byte = client_id.data[i];
        if (byte >= '0' && byte <= '9') {
            return view_slice(client_id, 0, word > 0 ? word : i);
        }
        if (byte == '-' || byte == '_' || byte == '.' || byte == ':') {
            word = i;
        }
    }
    return client_id;
}

static void copy_name(char *name, size_t size, struct view text)
{
    if (text.length > 0) {
        memcpy(name, text.data, min_u64(text.length, size - 1));
    }
}

/* Returns the hash of the label. */
static uint64_t make_label(const struct client_origin *origin, struct client_label *label)
{
    struct view host = origin->address;
    const uint8_t *colon = host.length > 0 ? memrchr(host.data, ':', host.length) : NULL;
    host.length = colon != NULL ? (size_t)(colon - host.data) : host.length;
    *label = (struct client_label){0};
    copy_name(label->user, sizeof label->user, origin->user);
    copy_name(label->host, sizeof label->host, host);
    copy_name(label->id_stem, sizeof label->id_stem, client_id_stem(origin->client_id));
    return view_hash(0, (struct view){(const uint8_t *)label, sizeof *label});
}

static struct client_count *find_client(const struct share *share, uint64_t client)
{
    for (size_t i = 0; i < share->client_count; i++) {
        if (share->clients[i].client == client) {
            return &share->clients[i];
        }
    }
    return NULL;
}

/* A full table gives the place of its smallest client. */
static struct client_count *add_client(struct share *share)
{
    if (share->client_count < TABLE_CLIENTS) {
        share->clients =
            memory_resize(share->clients, ++share->client_count, sizeof *share->clients);
        return memset(&share->clients[share->client_count - 1], 0, sizeof *share->clients);
    }
    struct client_count *least = share->clients;
    for (struct client_count *at = least; at < share->clients + TABLE_CLIENTS; at++) {
        if (at->bytes + at->inherited_bytes < least->bytes + least->inherited_bytes) {
            least = at;
        }
    }
    *least = (struct client_count){.inherited_bytes = least->bytes + least->inherited_bytes};
    return least;
}

/* Its bytes are 0 if there is none. */
static const struct client_count *top_client(const struct share *share)
{
    static const struct client_count none = {0};
    const struct client_count *top = &none;
    for (size_t i = 0; i < share->client_count; i++) {
        top = share->clients[i].bytes > top->bytes ? &share->clients[i] : top;
    }
    return top;
}

static void decay(struct share *share, uint64_t half_life_ms, uint64_t now_ms)
{
    if (half_life_ms == 0 || now_ms < share->halved_ms + half_life_ms) {
        return;
    }
    uint64_t halvings = min_u64((now_ms - share->halved_ms) / half_life_ms, 63);
    share->halved_ms = now_ms;
    for (size_t i = 0; i < share->client_count; i++) {
        share->clients[i].bytes >>= halvings;
        share->clients[i].inherited_bytes >>= halvings;
    }
}

static void end_claim(struct share *share, struct client_claim *claim)
{
    struct client_count *count = claim->bytes > 0 ? find_client(share, claim->client) : NULL;
    if (count != NULL) {
        count->bytes -= min_u64(claim->bytes, count->bytes);
        count->inherited_bytes = count->bytes > 0 ? count->inherited_bytes : 0;
    }
    *claim = (struct client_claim){0};
}

void client_memory_unclaim(struct shard *shard, enum client_memory_kind kind,
                           struct client_claim *claim)
{
    struct client_memory *memory = shard->broker->client_memory;
    if (claim->bytes > 0) {
        pthread_mutex_lock(&memory->lock);
        end_claim(&memory->shares[kind], claim);
        pthread_mutex_unlock(&memory->lock);
    }
}

/* ---- Admission ------------------------------------------------------------------------------ */

static bool fits(const struct share *share, const struct client_demand *demand, size_t used_bytes,
                 size_t own_bytes)
{
    size_t limit = limit_of(share);
    if (used_bytes + demand->bytes <= limit && !demand->is_full) {
        return true;
    }
    bool is_small = own_bytes <= limit / SMALL_CLIENT_PART ||
                    own_bytes <= top_client(share)->bytes / TOP_CLIENT_PART;
    size_t reserve = limit / RESERVE_PART;
    if (demand->is_member) {
        is_small = is_small || own_bytes <= limit / SMALL_DEMAND_PART;
    } else if (demand->kind == CLIENT_GROUPS) {
        reserve /= 2;
    }
    size_t ceiling = max_u64(limit, share->loaded_bytes) + reserve;
    return is_small && demand->bytes <= limit / SMALL_DEMAND_PART &&
           used_bytes + demand->bytes <= ceiling;
}

static void warn(const struct share *share, enum client_memory_kind kind, size_t used_bytes,
                 bool is_full)
{
    const struct client_count *top = top_client(share);
    char client[sizeof top->label + 64] = "";
    if (top->bytes > 0) {
        snprintf(client, sizeof client, " Most is from client \"%s\" of user %s at %s.",
                 top->label.id_stem, top->label.user, top->label.host);
    }
    if (is_full) {
        problem_note(PROBLEM_MEMORY_SHARE, ABOUT(.subject = view_text(kinds[kind].name)),
                     "The share for %s holds %zu of %zu KiB; clients that add more are slowed.%s",
                     kinds[kind].subject, used_bytes >> 10, limit_of(share) >> 10, client);
    } else {
        log_warn(
            "memory",
            "The share for %s holds %zu of %zu KiB; clients will be slowed when it is full.%s %s",
            kinds[kind].subject, used_bytes >> 10, limit_of(share) >> 10, client,
            problem_rows[PROBLEM_MEMORY_SHARE].remedy);
    }
}

static void log_result(struct share *share, enum client_memory_kind kind, size_t used_bytes,
                       bool is_admitted, uint64_t now_ms)
{
    bool has_grown = kinds[kind].half_life_ms > 0 && used_bytes > limit_of(share) / 2;
    if (!is_admitted) {
        warn(share, kind, used_bytes, true);
    } else if (has_grown && now_ms >= share->next_growth_log_ms) {
        share->next_growth_log_ms = now_ms + GROWTH_WARNING_MS;
        warn(share, kind, used_bytes, false);
    }
}

static void count_demand(struct share *share, const struct client_demand *demand, uint64_t client,
                         const struct client_label *label)
{
    struct client_count *count = find_client(share, client);
    if (count == NULL) {
        count = add_client(share);
        count->client = client;
        count->label = *label;
    }
    count->bytes += demand->bytes;
    if (demand->claim != NULL) {
        if (demand->claim->client != client) {
            end_claim(share, demand->claim);
        }
        demand->claim->client = client;
        demand->claim->bytes += demand->bytes;
    }
}

bool client_memory_admit(struct shard *shard, const struct client_demand *demand)
{
    struct client_memory *memory = shard->broker->client_memory;
    size_t used_bytes = client_memory_used(shard, demand->kind);
    bool is_lasting = demand->origin != NULL && demand->claim == NULL;
    bool is_ample = used_bytes + demand->bytes <= client_memory_limit(shard, demand->kind) / 2;
    if (memory == NULL || (is_ample && !is_lasting)) {
        return true;
    }
    struct share *share = &memory->shares[demand->kind];
    struct client_label label;
    uint64_t client = demand->origin != NULL ? make_label(demand->origin, &label) : 0;
    uint64_t now_ms = clock_monotonic_ms();
    pthread_mutex_lock(&memory->lock);
    decay(share, kinds[demand->kind].half_life_ms, now_ms);
    share->loaded_bytes = min_u64(share->loaded_bytes, used_bytes);
    const struct client_count *own = find_client(share, client);
    bool is_admitted = fits(share, demand, used_bytes, own != NULL ? own->bytes : 0);
    if (is_admitted && demand->origin != NULL) {
        count_demand(share, demand, client, &label);
    }
    share->rejections += is_admitted ? 0 : 1;
    log_result(share, demand->kind, used_bytes, is_admitted, now_ms);
    pthread_mutex_unlock(&memory->lock);
    return is_admitted;
}

size_t client_memory_share(const struct client_memory *memory, enum client_memory_kind kind)
{
    return memory->shares[kind].max_bytes;
}

struct client_memory_figures client_memory_sample(struct client_memory *memory,
                                                  enum client_memory_kind kind)
{
    struct share *share = &memory->shares[kind];
    pthread_mutex_lock(&memory->lock);
    decay(share, kinds[kind].half_life_ms, clock_monotonic_ms());
    const struct client_count *top = top_client(share);
    const struct client_memory_figures figures = {kinds[kind].name, used_of(share, 0),
                                                  limit_of(share),  share->rejections,
                                                  top->bytes,       top->label};
    pthread_mutex_unlock(&memory->lock);
    return figures;
}
