/* By default the three accounts together fit the memory limit, with a fifth to spare. The budget is
 * capped, because more buffering makes the broker no faster. The shares for the state of clients
 * take what that leaves, up to half of the limit, because a large cluster needs more of them. */
#include "server/memory_budget.h"

#include <assert.h>
#include <inttypes.h>
#include <malloc.h>

#include "base/log.h"
#include "base/memory_cache.h"
#include "base/min_max.h"
#include "io/process.h"

#define MIB ((uint64_t)1024 * 1024)
#define BUDGET_MIN_BYTES (32 * MIB)
#define DEFAULT_MAX_BYTES (512 * MIB)
#define DEFAULT_SHARD_BYTES (64 * MIB)
#define CLIENT_MAX_BYTES (65536 * MIB)
#define LISTING_MAX_BYTES (32 * MIB)
#define QUIET_BYTES MIB        /* received in a second */
#define HEAVY_BYTES (16 * MIB) /* received since the last trim */
#define FREED_BYTES (4 * MIB)  /* growth of the free heap since the last trim */

enum {
    FREED_SECONDS = 3,
    FRAME_PART = 4,
    DEFAULT_FRAME_PART = 8, /* leaves room for the frames of other nodes */
    RESPONSE_PART = 16,     /* without their records */
    TAIL_PART = 6,          /* a quarter, with the room for unwritten batches */
    RAFT_LOG_PART = 8,
    UNCOMMITTED_PART = 16,
    BACKLOG_PART = 4,
    REPLAY_QUARTERS = 3,
    REUSE_PART = 32,
    LISTING_PART = 16,
    CLEANER_MAP_PART = 4,
    HISTORY_FACTOR = 2,   /* by default, half of the memory limit */
    DEFAULT_PERCENT = 25, /* of the memory limit; then the sum is at most 80 % */
    SUM_PERCENT = 80,
    SERVICE_PERCENT = 75, /* of the budget */
    CLIENT_PERCENT = 133, /* of the shares' base: 17/16, and a quarter more for small clients */
    TIGHT_PERCENT = 65,
    TIGHT_CHECK_MS = 50,
    AGE_SECONDS = 10,
    FIRST_TRIM_SECONDS = 2,
    LAST_TRIM_SECONDS = 12, /* idle tails are dropped after 10 s */
};

/* 0 unless the key was set to a positive value. */
static uint64_t explicit_bytes(const struct config *config, enum config_key key)
{
    int64_t bytes = config_long(config, key);
    return config_origin(config, key) != CONFIG_ORIGIN_DEFAULT && bytes > 0 ? (uint64_t)bytes : 0;
}

static uint64_t total_bytes(const struct config *config, uint64_t limit_bytes, int shard_count)
{
    uint64_t total = explicit_bytes(config, CONFIG_OTTLA_MEMORY_BYTES);
    if (total > limit_bytes || (total > 0 && total < BUDGET_MIN_BYTES)) {
        log_warn("config",
                 "ottla.memory.bytes=%" PRIu64 " is outside the range from %" PRIu64
                 " to the memory limit, %" PRIu64 "; using the nearest value.",
                 total, BUDGET_MIN_BYTES, limit_bytes);
    }
    if (total == 0) {
        uint64_t half = limit_bytes / 2;
        uint64_t frames = explicit_bytes(config, CONFIG_QUEUED_MAX_REQUEST_BYTES);
        uint64_t tails = explicit_bytes(config, CONFIG_OTTLA_FETCH_TAIL_BYTES);
        total = max_u64(DEFAULT_MAX_BYTES, DEFAULT_SHARD_BYTES * (uint64_t)shard_count);
        total = min_u64(total, limit_bytes / (100 / DEFAULT_PERCENT));
        total = max_u64(total, min_u64(frames, half / FRAME_PART) * FRAME_PART);
        total = max_u64(total, min_u64(tails, half / TAIL_PART) * TAIL_PART);
    }
    return max_u64(min_u64(total, limit_bytes), BUDGET_MIN_BYTES);
}

/* The key's value, if it fits its share. */
static uint64_t within_share(const struct config *config, enum config_key key, const char *name,
                             uint64_t share_bytes)
{
    int64_t bytes = config_long(config, key);
    assert(share_bytes > 0);
    if (explicit_bytes(config, key) > share_bytes) {
        log_warn("config",
                 "%s=%" PRId64 " exceeds its share of the memory budget; using %" PRIu64
                 ". Raise ottla.memory.bytes to allow more.",
                 name, bytes, share_bytes);
    }
    return bytes > 0 ? min_u64((uint64_t)bytes, share_bytes) : share_bytes;
}

struct memory_budget memory_budget_divide(const struct config *config, uint64_t limit_bytes,
                                          int shard_count)
{
    assert(shard_count > 0 && limit_bytes > 0);
    uint64_t total = total_bytes(config, limit_bytes, shard_count);
    bool has_no_tails = config_long(config, CONFIG_OTTLA_FETCH_TAIL_BYTES) == 0;
    bool has_frame_key = explicit_bytes(config, CONFIG_QUEUED_MAX_REQUEST_BYTES) > 0;
    uint64_t frame_part = has_frame_key ? FRAME_PART : DEFAULT_FRAME_PART;
    bool has_key = explicit_bytes(config, CONFIG_OTTLA_MEMORY_BYTES) > 0;
    uint64_t others = total + total / 100 * SERVICE_PERCENT;
    uint64_t room = max_u64(limit_bytes / 100 * SUM_PERCENT, others) - others;
    uint64_t left =
        min_u64(room / CLIENT_PERCENT * 100, min_u64(limit_bytes / 2, CLIENT_MAX_BYTES));
    uint64_t clients = has_key ? total : max_u64(total, left);
    uint64_t sum = others + clients / 100 * CLIENT_PERCENT;
    if (sum > limit_bytes) {
        log_warn("config",
                 "With a memory budget of %" PRIu64
                 " MiB, traffic, services and the state of clients may take %" PRIu64
                 " MiB together, but the memory limit is %" PRIu64
                 " MiB. Raise that limit, or set ottla.memory.bytes to at most %d %% of it.",
                 total / MIB, sum / MIB, limit_bytes / MIB, DEFAULT_PERCENT);
    }
    return (struct memory_budget){
        .total_bytes = total,
        .client_bytes = clients,
        .sum_bytes = sum,
        .tight_bytes = limit_bytes == UINT64_MAX ? 0 : limit_bytes / 100 * TIGHT_PERCENT,
        .frame_bytes = within_share(config, CONFIG_QUEUED_MAX_REQUEST_BYTES,
                                    "queued.max.request.bytes", total / frame_part),
        .response_bytes = total / RESPONSE_PART,
        .tail_bytes = has_no_tails ? 0
                                   : within_share(config, CONFIG_OTTLA_FETCH_TAIL_BYTES,
                                                  "ottla.fetch.tail.bytes", total / TAIL_PART),
        .cleaner_map_bytes = total / CLEANER_MAP_PART,
        .history_bytes = total * HISTORY_FACTOR,
        .raft_log_bytes = total / RAFT_LOG_PART,
        .uncommitted_bytes = total / UNCOMMITTED_PART,
        .backlog_bytes = total / BACKLOG_PART,
        .replay_bytes = total / 4 * REPLAY_QUARTERS,
        .reuse_bytes = total / REUSE_PART,
        .listing_bytes = min_u64(total / LISTING_PART, LISTING_MAX_BYTES),
    };
}

/* Deletions and expirations free memory without traffic. The heap's free bytes include the pages
 * that were returned, so only their growth counts. */
static void trim_if_freed(struct memory_trimmer *trimmer)
{
    size_t free_bytes = mallinfo2().fordblks;
    if (free_bytes >= trimmer->free_bytes + FREED_BYTES) {
        malloc_trim(0);
        trimmer->free_bytes = mallinfo2().fordblks;
    } else if (free_bytes < trimmer->free_bytes) {
        trimmer->free_bytes = free_bytes;
    }
}

/* Under mixed loads, the free pieces between those in use can take a third of the resident size. */
static void trim_if_tight(struct memory_trimmer *trimmer, uint64_t received_bytes, uint64_t now_ms)
{
    static _Atomic uint64_t checked_ms; /* by any shard: a trim covers all their heaps */
    if (received_bytes - trimmer->checked_bytes < QUIET_BYTES ||
        now_ms < checked_ms + TIGHT_CHECK_MS) {
        return;
    }
    trimmer->checked_bytes = received_bytes;
    checked_ms = now_ms;
    if (process_resident_bytes() > (int64_t)trimmer->tight_bytes) {
        malloc_trim(0);
    }
}

void memory_trimmer_tick(struct memory_trimmer *trimmer, uint64_t received_bytes, uint64_t now_ms)
{
    if (trimmer->tight_bytes > 0) {
        trim_if_tight(trimmer, received_bytes, now_ms);
    }
    if (now_ms < trimmer->next_ms) {
        return;
    }
    assert(received_bytes >= trimmer->seen_bytes);
    assert(trimmer->seen_bytes >= trimmer->trimmed_bytes);
    bool is_quiet = received_bytes - trimmer->seen_bytes < QUIET_BYTES;
    bool was_heavy = received_bytes - trimmer->trimmed_bytes >= HEAVY_BYTES;
    trimmer->next_ms = now_ms + 1000;
    trimmer->seen_bytes = received_bytes;
    trimmer->quiet_seconds = is_quiet && was_heavy ? trimmer->quiet_seconds + 1 : 0;
    if (trimmer->quiet_seconds == LAST_TRIM_SECONDS) {
        trimmer->trimmed_bytes = received_bytes;
    }
    if (trimmer->quiet_seconds == FIRST_TRIM_SECONDS ||
        trimmer->quiet_seconds == LAST_TRIM_SECONDS) {
        memory_cache_flush();
        memory_cache_trim(true);
        malloc_trim(0);
    } else if (++trimmer->seconds % AGE_SECONDS == 0) {
        memory_cache_flush();
        if (trimmer->ages_depot) {
            memory_cache_trim(false);
        }
    }
    if (trimmer->ages_depot && is_quiet && trimmer->seconds % FREED_SECONDS == 0) {
        trim_if_freed(trimmer);
    }
}
