/* The broker is the owner of these problems. */
#include "broker/diagnostics/node_checks.h"

#include "broker/diagnostics/diagnostics.h"
#include "broker/net/clients/rates.h"
#include "broker/net/shard.h"
#include "broker/node.h"
#include "broker/replica/status.h"
#include "broker/security/node_security.h"
#include "io/clock.h"
#include "io/problems.h"
#include "storage/log_dir.h"
#include "storage/space/disk_space.h"

#define DAY_MS (24 * 3600000.0)
#define MIB (1024.0 * 1024)

enum { OTHERS_BYTES_PER_S = 1024 }; /* more than idle clients send */
enum { RECENT_WAIT_MS = 2000 };

static void check_space(const struct data_dir *dir)
{
    uint64_t free_bytes;
    uint64_t size_bytes;
    if (data_dir_is_stalled(dir) || disk_space_is_full(dir->disk_space) ||
        log_dir_space(dir->log_dir, &free_bytes, &size_bytes) != STATUS_OK || size_bytes == 0) {
        return;
    }
    double percent = 100 - 100 * (double)free_bytes / (double)size_bytes;
    if (percent >= PROBLEM_DISK_FILLING_LIMIT) {
        problem_find(percent >= PROBLEM_DISK_NEARLY_FULL_LIMIT ? PROBLEM_DISK_NEARLY_FULL
                                                               : PROBLEM_DISK_FILLING,
                     ABOUT(dir->broker, view_text(dir->path)),
                     "The file system of %s is %.0f %% full.", dir->path, percent);
    }
}

static void check_syncs(const struct data_dir *dir)
{
    const struct sync_latency latency =
        replicas_sync_latency(dir->broker->shards[0].replicas, dir->index);
    if (latency.sustained_us >= PROBLEM_SYNC_SLOW_LIMIT * 1000) {
        problem_find(PROBLEM_SYNC_SLOW,
                     ABOUT(dir->broker, view_text(dir->path), .lasted_ms = latency.window_ms),
                     "The disk of %s is slow: a write and sync takes %d ms.", dir->journal_path,
                     latency.median_us / 1000);
    }
}

/* Whether the limits keep the logs from taking all of this free space. */
static bool is_limited(const struct broker *broker, int64_t free_bytes)
{
    uint64_t room_bytes = 0;
    for (int i = 0; i < broker->dir_count; i++) {
        room_bytes += data_dir_room(&broker->dirs[i], (uint64_t)free_bytes);
    }
    return room_bytes < (uint64_t)free_bytes;
}

static void check_trend(const struct broker *broker)
{
    struct load_reading first;
    struct load_reading last;
    diagnostics_history_ends(broker->diagnostics, &first, &last);
    double full_ms = load_ms_until_full(&first, &last);
    if (full_ms >= 0 && full_ms < DAY_MS && !is_limited(broker, last.disk_free_bytes)) {
        bool is_by_others = last.appended_bytes - first.appended_bytes <
                            (first.disk_free_bytes - last.disk_free_bytes) / 4;
        problem_find(PROBLEM_DISK_FILLING,
                     ABOUT(broker, VIEW_LITERAL("free space"),
                           .remedy = is_by_others ? "Most of that is not from the logs. Find the "
                                                    "program that fills the file system."
                                                  : NULL),
                     "At the rate of the last %s, a disk is full in %s.",
                     time_span_of((double)(last.time_ms - first.time_ms)).text,
                     time_span_of(full_ms).text);
    }
}

static void check_divergence(const struct broker *broker)
{
    int groups = atomic_load(&broker->diverged_groups);
    int copies = data_dirs_diverged_copies(broker->dirs, broker->dir_count);
    if (groups > 0) {
        problem_find(PROBLEM_DIVERGED_REPLICAS, ABOUT(broker, VIEW_LITERAL("replicas")),
                     "Replicas that differ from their leaders: %d.", groups);
    }
    if (copies > 0) {
        problem_find(PROBLEM_DIVERGED_COPIES, ABOUT(broker, VIEW_LITERAL("diverged/")),
                     "Replicas that differed from their leaders and were moved aside: %d.", copies);
    }
}

static void check_certificate(const struct broker *broker, const struct open_listener *listener)
{
    double left_ms = (double)tls_context_end_ms(listener->tls) - (double)clock_wall_ms();
    if (left_ms <= 0) {
        problem_find(PROBLEM_CERTIFICATE_EXPIRED, ABOUT(broker, listener->name),
                     "A certificate of listener %.*s has expired.", VIEW_PRINT(listener->name));
    } else if (left_ms < PROBLEM_CERTIFICATE_EXPIRING_LIMIT * DAY_MS) {
        problem_find(left_ms < DAY_MS ? PROBLEM_CERTIFICATE_EXPIRED : PROBLEM_CERTIFICATE_EXPIRING,
                     ABOUT(broker, listener->name), "A certificate of listener %.*s expires in %s.",
                     VIEW_PRINT(listener->name), time_span_of(left_ms).text);
    }
}

struct node_traffic {
    double bytes_in; /* of all applications, per second */
    double busy_bytes;
    int waiting; /* applications whose writes are slow now */
};

static bool waits(const struct application *application)
{
    return application->waited_ms != 0 &&
           clock_monotonic_ms() < application->waited_ms + RECENT_WAIT_MS;
}

static void check_application(const struct broker *broker, const struct application *application,
                              struct node_traffic node, struct arena *arena)
{
    const double *rate = application->per_second[RATE_30_S];
    double other_bytes = node.bytes_in - rate[CLIENT_BYTES_IN];
    bool reconnects = rate[CLIENT_CONNECTIONS] >= PROBLEM_FLOOD_CONNECTIONS_LIMIT;
    bool dominates = node.busy_bytes > 0 && rate[CLIENT_BYTES_IN] >= node.busy_bytes &&
                     other_bytes >= OTHERS_BYTES_PER_S && node.waiting > waits(application) &&
                     rate[CLIENT_BYTES_IN] >= PROBLEM_FLOOD_BYTES_LIMIT * other_bytes;
    bool is_throttled = rate[CLIENT_MUTED_MS] >= PROBLEM_THROTTLE_APPLICATION_LIMIT * 10;
    if (!reconnects && !dominates && !is_throttled) {
        return;
    }
    const struct problem_about about = {broker, arena_format(arena, "%.*s (%.*s)",
                                                             VIEW_PRINT(application->name),
                                                             VIEW_PRINT(application->user))};
    const struct view who = arena_format(
        arena, "Client \"%.*s\" of user \"%.*s\" at %.*s", VIEW_PRINT(application->name),
        VIEW_PRINT(application->user), VIEW_PRINT(application->host));
    if (reconnects) {
        problem_find(PROBLEM_FLOOD_CONNECTIONS, about, "%.*s opens %.0f connections a second.",
                     VIEW_PRINT(who), rate[CLIENT_CONNECTIONS]);
    } else if (dominates) {
        problem_find(PROBLEM_FLOOD_BYTES, about,
                     "%.*s sends %.1f MiB/s, which is %.0f times as much as all others.",
                     VIEW_PRINT(who), rate[CLIENT_BYTES_IN] / MIB,
                     rate[CLIENT_BYTES_IN] / other_bytes);
    }
    if (is_throttled) {
        problem_find(PROBLEM_THROTTLE_APPLICATION, about,
                     "%.*s is throttled: on average, %.1f of its connections wait.",
                     VIEW_PRINT(who), rate[CLIENT_MUTED_MS] / 1000);
    }
}

static void check_applications(const struct broker *broker, struct arena *arena)
{
    int32_t count;
    const struct application *all = client_rates_copy(broker->client_rates, arena, &count);
    struct node_traffic node = {.busy_bytes = (double)config_long(
                                    broker->config, CONFIG_OTTLA_FINDINGS_BUSY_BYTES_PER_SECOND)};
    for (int32_t i = 0; i < count; i++) {
        node.bytes_in += all[i].per_second[RATE_30_S][CLIENT_BYTES_IN];
        node.waiting += waits(&all[i]);
    }
    for (int32_t i = 0; i < count; i++) {
        check_application(broker, &all[i], node, arena);
    }
}

void node_checks_run(const struct broker *broker)
{
    struct arena arena;
    int32_t count;
    arena_init(&arena, SIZE_MAX / 2);
    for (int i = 0; i < broker->dir_count; i++) {
        if (!data_dir_is_offline(&broker->dirs[i])) {
            check_space(&broker->dirs[i]);
            check_syncs(&broker->dirs[i]);
        }
    }
    check_trend(broker);
    check_divergence(broker);
    const struct open_listener *listeners =
        diagnostics_listeners(broker->diagnostics, &arena, &count);
    for (int32_t i = 0; i < count; i++) {
        if (listeners[i].tls != NULL) {
            check_certificate(broker, &listeners[i]);
        }
    }
    check_applications(broker, &arena);
    problems_end_pass(broker);
    arena_free(&arena);
}
