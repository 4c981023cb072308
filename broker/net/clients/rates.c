/* Each application has a ring of buckets. A window is the current bucket and the whole ones before
 * it, so a rate covers up to one bucket more than its name says. */
#include "broker/net/clients/rates.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "io/clock.h"

enum { BUCKET_MS = 10000, BUCKETS = 31, NAMES = 4, YIELD_BUCKETS = 6 };

struct row {
    uint64_t bucket; /* the number of its newest one */
    uint64_t waited_ms;
    uint64_t totals[CLIENT_COUNTERS];
    uint64_t closed[CLIENT_COUNTERS];
    float buckets[BUCKETS][CLIENT_COUNTERS];
    char host[48];
    struct view names[NAMES];
    uint8_t texts[];
};

struct client_rates {
    pthread_mutex_t lock;
    int32_t count;
    uint64_t keys[RATES_APPLICATIONS + 1];
    struct row *rows[RATES_APPLICATIONS + 1];
};

struct client_rates *client_rates_new(void)
{
    struct client_rates *rates = memory_new_zero(1, sizeof *rates);
    pthread_mutex_init(&rates->lock, NULL);
    return rates;
}

static void drop_row(struct client_rates *rates, int32_t index)
{
    free(rates->rows[index]);
    rates->count--;
    rates->rows[index] = rates->rows[rates->count];
    rates->keys[index] = rates->keys[rates->count];
}

static void drop_idle(struct client_rates *rates, uint64_t bucket, uint64_t idle_buckets)
{
    for (int32_t i = rates->count; i-- > 0;) {
        if (rates->rows[i]->bucket + idle_buckets <= bucket) {
            drop_row(rates, i);
        }
    }
}

void client_rates_free(struct client_rates *rates)
{
    if (rates != NULL) {
        drop_idle(rates, UINT64_MAX, 0);
        pthread_mutex_destroy(&rates->lock);
        free(rates);
    }
}

static struct row *row_new(const struct view *names, uint64_t bucket)
{
    size_t bytes = 0;
    for (int i = 0; i < NAMES; i++) {
        bytes += names[i].length;
    }
    struct row *row = memory_new_zero(1, sizeof *row + bytes);
    uint8_t *next = row->texts;
    for (int i = 0; i < NAMES; i++) {
        row->names[i] =
            (struct view){memcpy(next, names[i].data, names[i].length), names[i].length};
        next += names[i].length;
    }
    row->bucket = bucket;
    return row;
}

/* Null if it is new, and the table has `max_count` rows. */
static struct row *row_for(struct client_rates *rates, const struct view *names, uint64_t bucket,
                           int32_t max_count)
{
    uint64_t key = 0;
    for (int i = 0; i < NAMES; i++) {
        key = view_hash(key, names[i]);
    }
    for (int32_t i = 0; i < rates->count; i++) {
        if (rates->keys[i] == key) {
            return rates->rows[i];
        }
    }
    if (rates->count >= max_count) {
        drop_idle(rates, bucket, YIELD_BUCKETS);
    }
    if (rates->count >= max_count) {
        return NULL;
    }
    rates->keys[rates->count] = key;
    rates->rows[rates->count] = row_new(names, bucket);
    return rates->rows[rates->count++];
}

static void set_host(struct row *row, struct view address)
{
    const uint8_t *colon = memrchr(address.data, ':', address.length);
    size_t length = colon != NULL ? (size_t)(colon - address.data) : address.length;
    length = min_u64(length, sizeof row->host - 1);
    memcpy(row->host, address.data, length);
    row->host[length] = '\0';
}

static struct row *row_of(struct client_rates *rates, const struct client_entry *entry,
                          uint64_t bucket)
{
    const struct view names[NAMES] = {
        client_application_name(client_name_view(entry->activity->id)), entry->user,
        entry->software_name, entry->software_version};
    const struct view others[NAMES] = {VIEW_LITERAL(RATES_OTHERS), VIEW_EMPTY, VIEW_EMPTY,
                                       VIEW_EMPTY};
    struct row *row = row_for(rates, names, bucket, RATES_APPLICATIONS);
    return row != NULL ? row : row_for(rates, others, bucket, RATES_APPLICATIONS + 1);
}

void client_rates_note_wait(struct client_rates *rates, const struct client_entry *entry)
{
    if (rates != NULL) {
        pthread_mutex_lock(&rates->lock);
        uint64_t now_ms = clock_monotonic_ms();
        row_of(rates, entry, now_ms / BUCKET_MS)->waited_ms = now_ms;
        pthread_mutex_unlock(&rates->lock);
    }
}

void client_rates_add(struct client_rates *rates, const struct client_entry *entry,
                      uint64_t counted[CLIENT_COUNTERS])
{
    const struct client_activity *activity = entry->activity;
    const uint64_t totals[CLIENT_COUNTERS] = {activity->received_bytes, entry->sent_bytes,
                                              activity->requests, 1, activity->muted_ms};
    if (rates == NULL) {
        return;
    }
    pthread_mutex_lock(&rates->lock);
    uint64_t bucket = clock_monotonic_ms() / BUCKET_MS;
    struct row *row = row_of(rates, entry, bucket);
    assert(row != NULL);
    for (uint64_t i = 0; i < min_u64(bucket - row->bucket, BUCKETS); i++) {
        memset(row->buckets[(bucket - i) % BUCKETS], 0, sizeof row->buckets[0]);
    }
    row->bucket = bucket;
    set_host(row, entry->address);
    for (int i = 0; i < CLIENT_COUNTERS; i++) {
        row->totals[i] += totals[i] - counted[i];
        row->closed[i] += entry->closed_ms >= 0 ? totals[i] : 0;
        row->buckets[bucket % BUCKETS][i] += (float)(totals[i] - counted[i]);
        counted[i] = totals[i];
    }
    pthread_mutex_unlock(&rates->lock);
}

static void read_rates(const struct row *row, uint64_t now_ms, struct application *out)
{
    static const uint64_t whole_buckets[RATE_WINDOWS] = {3, 6, BUCKETS - 1};
    uint64_t now = now_ms / BUCKET_MS;
    for (int window = 0; window < RATE_WINDOWS; window++) {
        double seconds = (double)(whole_buckets[window] * BUCKET_MS + now_ms % BUCKET_MS) / 1000;
        for (uint64_t age = now - row->bucket; age <= min_u64(whole_buckets[window], now); age++) {
            for (int i = 0; i < CLIENT_COUNTERS; i++) {
                out->per_second[window][i] += row->buckets[(now - age) % BUCKETS][i] / seconds;
            }
        }
    }
}

struct application *client_rates_copy(struct client_rates *rates, struct arena *arena,
                                      int32_t *count)
{
    pthread_mutex_lock(&rates->lock);
    uint64_t now_ms = clock_monotonic_ms();
    drop_idle(rates, now_ms / BUCKET_MS, BUCKETS);
    *count = rates->count;
    struct application *copies = arena_require(arena, (size_t)*count + 1, sizeof *copies);
    for (int32_t i = 0; i < *count; i++) {
        const struct row *row = rates->rows[i];
        copies[i] =
            (struct application){arena_copy(arena, row->names[0]), arena_copy(arena, row->names[1]),
                                 arena_copy(arena, row->names[2]), arena_copy(arena, row->names[3]),
                                 arena_copy(arena, view_text(row->host))};
        memcpy(copies[i].totals, row->totals, sizeof row->totals);
        memcpy(copies[i].closed, row->closed, sizeof row->closed);
        copies[i].waited_ms = row->waited_ms;
        read_rates(row, now_ms, &copies[i]);
    }
    pthread_mutex_unlock(&rates->lock);
    return copies;
}
