/* docs/findings.md states the thresholds. */
#include "broker/diagnostics/node_checks.h"

#include "broker/diagnostics/diagnostics.h"
#include "broker/net/clients/rates.h"
#include "broker/net/shard.h"
#include "broker/node.h"
#include "broker/replica/status.h"
#include "broker/security/node_security.h"
#include "io/clock.h"
#include "storage/log_dir.h"
#include "storage/space/disk_space.h"

#define DAY_MS (24 * 3600000.0)
#define MIB (1024.0 * 1024)

enum {
    DISK_WARNING_PERCENT = 85,
    DISK_ERROR_PERCENT = 95,
    STALLED_MS = 5000,
    SLOW_SYNC_MS = 50,
    CERTIFICATE_WARNING_DAYS = 21,
    REJECTED_MS = 20000,
    FLOOD_CONNECTIONS_PER_S = 20,
    FLOOD_FACTOR = 10,
    OTHERS_BYTES_PER_S = 1024, /* more than idle clients send */
    THROTTLED_PERCENT = 25,
};

static const char free_space_remedy[] =
    "Lower retention.ms or retention.bytes of the largest topics (ottla topic list), enlarge the "
    "volume, or add a broker and run: ottla cluster rebalance";

static void check_space(struct inspection *source, const struct data_dir *dir)
{
    uint64_t free_bytes;
    uint64_t size_bytes;
    if (log_dir_space(dir->log_dir, &free_bytes, &size_bytes) != STATUS_OK || size_bytes == 0) {
        return;
    }
    double percent = 100 - 100 * (double)free_bytes / (double)size_bytes;
    bool is_full = disk_space_is_full(dir->disk_space);
    if (is_full || percent >= DISK_WARNING_PERCENT) {
        inspection_report(source,
                          (struct node_finding){CHECK_DISK,
                                                is_full || percent >= DISK_ERROR_PERCENT,
                                                view_text(dir->path), .remedy = free_space_remedy},
                          "The file system of %s is %.0f %% full%s.", dir->path, percent,
                          is_full ? ", and rejects producers" : "");
    }
}

static void check_directory(struct inspection *source, const struct data_dir *dir)
{
    struct node_finding finding = {CHECK_DISK, true, view_text(dir->path)};
    int64_t stalled_ms = atomic_load(&dir->stalled_ms);
    int64_t blocked_ms = atomic_load(&dir->blocked_ms);
    if (data_dir_is_offline(dir)) {
        finding.remedy =
            "The broker's log has the cause. Repair or replace the disk, and restart the broker.";
        inspection_report(source, finding, "The data directory %s is offline.", dir->path);
        return;
    }
    if (stalled_ms >= STALLED_MS) {
        finding.lasted_ms = stalled_ms;
        finding.remedy = "Check the disk or volume, and the kernel's log.";
        inspection_report(source, finding, "The I/O of %s makes no progress.", dir->path);
    } else if (blocked_ms >= STALLED_MS) {
        finding.lasted_ms = blocked_ms;
        finding.remedy = "The broker's log names the partition that holds it. Check the data disk.";
        inspection_report(source, finding, "The journal of %s is full, and takes no write.",
                          dir->path);
    } else if (stalled_ms == 0) {
        check_space(source, dir);
    }
    const struct sync_latency latency =
        replicas_sync_latency(dir->broker->shards[0].replicas, dir->index);
    if (latency.sustained_us >= SLOW_SYNC_MS * 1000) {
        finding = (struct node_finding){
            CHECK_SYNC, false, finding.subject, .lasted_ms = latency.window_ms,
            .remedy = "Check the disk, and keep other programs off it. Or use a volume with more "
                      "IOPS, or give the journal a device of its own."};
        inspection_report(source, finding, "The disk of %s is slow: a write and sync takes %d ms.",
                          dir->journal_path, latency.median_us / 1000);
    }
}

static void check_trend(struct inspection *source, struct diagnostics *diagnostics)
{
    struct load_reading first;
    struct load_reading last;
    diagnostics_history_ends(diagnostics, &first, &last);
    double full_ms = load_ms_until_full(&first, &last);
    if (full_ms >= 0 && full_ms < DAY_MS) {
        inspection_report(source,
                          (struct node_finding){CHECK_DISK, false, VIEW_LITERAL("free space"),
                                                .remedy = free_space_remedy},
                          "At the rate of the last %s, a disk is full in %s.",
                          time_span_of((double)(last.time_ms - first.time_ms)).text,
                          time_span_of(full_ms).text);
    }
}

static void check_divergence(struct inspection *source, const struct broker *broker)
{
    int groups = atomic_load(&broker->diverged_groups);
    int copies = data_dirs_diverged_copies(broker->dirs, broker->dir_count);
    if (groups > 0) {
        inspection_report(
            source,
            (struct node_finding){CHECK_DIVERGED, true, VIEW_LITERAL("replicas"),
                                  .remedy = "Start all other replicas, and read the broker's log."},
            "Replicas that differ from their leaders: %d.", groups);
    }
    if (copies > 0) {
        inspection_report(source,
                          (struct node_finding){CHECK_DIVERGED, false, VIEW_LITERAL("diverged/"),
                                                .remedy = "Save the records that you need from "
                                                          "diverged/ in the data directories, then "
                                                          "remove it."},
                          "Replicas that differed from their leaders and were moved aside: %d.",
                          copies);
    }
}

static void check_memory(struct node_checks *checks, struct client_memory *memory,
                         enum client_memory_kind kind)
{
    const struct client_memory_figures share = client_memory_sample(memory, kind);
    uint64_t now_ms = clock_monotonic_ms();
    if (share.rejections != checks->rejections[kind]) {
        checks->rejections[kind] = share.rejections;
        checks->rejected_ms[kind] = now_ms;
    }
    if (share.used_bytes <= share.limit_bytes &&
        (share.rejections == 0 || now_ms >= checks->rejected_ms[kind] + REJECTED_MS)) {
        return;
    }
    inspection_report(
        &checks->source,
        (struct node_finding){CHECK_MEMORY, false, view_text(share.kind), .wait_ms = REJECTED_MS,
                              .remedy = "Repair or stop that client, or raise ottla.memory.bytes."},
        "The memory for %s is full (%.1f MiB), so clients are slowed. Most is from client \"%s\" "
        "of "
        "user \"%s\" at %s.",
        share.kind, (double)share.limit_bytes / MIB, share.top.id_stem, share.top.user,
        share.top_bytes > 0 ? share.top.host : "an unknown host");
}

static void check_certificate(struct inspection *source, const struct open_listener *listener)
{
    double left_ms = (double)tls_context_end_ms(listener->tls) - (double)clock_wall_ms();
    const struct node_finding finding = {
        CHECK_CERTIFICATE, left_ms < DAY_MS, listener->name,
        .remedy =
            "Renew it and replace the key store's file. The broker reloads it without a restart."};
    if (left_ms <= 0) {
        inspection_report(source, finding, "A certificate of listener %.*s has expired.",
                          VIEW_PRINT(listener->name));
    } else if (left_ms < CERTIFICATE_WARNING_DAYS * DAY_MS) {
        inspection_report(source, finding, "A certificate of listener %.*s expires in %s.",
                          VIEW_PRINT(listener->name), time_span_of(left_ms).text);
    }
}

struct node_traffic {
    double bytes_in; /* of all applications, per second */
    double busy_bytes;
};

static void check_application(struct inspection *source, const struct application *application,
                              struct node_traffic node, struct arena *arena)
{
    const double *rate = application->per_second[RATE_30_S];
    double other_bytes = node.bytes_in - rate[CLIENT_BYTES_IN];
    bool reconnects = rate[CLIENT_CONNECTIONS] >= FLOOD_CONNECTIONS_PER_S;
    bool dominates = node.busy_bytes > 0 && rate[CLIENT_BYTES_IN] >= node.busy_bytes &&
                     other_bytes >= OTHERS_BYTES_PER_S &&
                     rate[CLIENT_BYTES_IN] >= FLOOD_FACTOR * other_bytes;
    bool is_throttled = rate[CLIENT_MUTED_MS] >= THROTTLED_PERCENT * 10;
    if (!reconnects && !dominates && !is_throttled) {
        return;
    }
    struct node_finding finding = {CHECK_FLOOD, .wait_ms = 10000,
                                   .subject = arena_format(arena, "%.*s (%.*s)",
                                                           VIEW_PRINT(application->name),
                                                           VIEW_PRINT(application->user))};
    const struct view who = arena_format(
        arena, "Client \"%.*s\" of user \"%.*s\" at %.*s", VIEW_PRINT(application->name),
        VIEW_PRINT(application->user), VIEW_PRINT(application->host));
    if (reconnects) {
        finding.remedy = "Let it keep its connections, or set a connection_creation_rate quota.";
        inspection_report(source, finding, "%.*s opens %.0f connections a second.", VIEW_PRINT(who),
                          rate[CLIENT_CONNECTIONS]);
    } else if (dominates) {
        finding.remedy = "If other clients suffer, give it a producer_byte_rate quota.";
        inspection_report(
            source, finding, "%.*s sends %.1f MiB/s, which is %.0f times as much as all others.",
            VIEW_PRINT(who), rate[CLIENT_BYTES_IN] / MIB, rate[CLIENT_BYTES_IN] / other_bytes);
    }
    if (is_throttled) {
        finding.check = CHECK_THROTTLE;
        finding.remedy = "If it needs more, raise its quota with kafka-configs.";
        inspection_report(source, finding,
                          "%.*s is throttled: its connections wait for %.0f ms in each second.",
                          VIEW_PRINT(who), rate[CLIENT_MUTED_MS]);
    }
}

static void check_applications(struct inspection *source, const struct broker *broker,
                               struct arena *arena)
{
    int32_t count;
    const struct application *all = client_rates_copy(broker->client_rates, arena, &count);
    struct node_traffic node = {.busy_bytes = (double)config_long(
                                    broker->config, CONFIG_OTTLA_FINDINGS_BUSY_BYTES_PER_SECOND)};
    for (int32_t i = 0; i < count; i++) {
        node.bytes_in += all[i].per_second[RATE_30_S][CLIENT_BYTES_IN];
    }
    for (int32_t i = 0; i < count; i++) {
        check_application(source, &all[i], node, arena);
    }
}

void node_checks_run(struct node_checks *checks, const struct broker *broker)
{
    struct arena arena;
    int32_t count;
    arena_init(&arena, SIZE_MAX / 2);
    for (int i = 0; i < broker->dir_count; i++) {
        check_directory(&checks->source, &broker->dirs[i]);
    }
    check_trend(&checks->source, broker->diagnostics);
    check_divergence(&checks->source, broker);
    for (enum client_memory_kind kind = 0; kind < CLIENT_KINDS; kind++) {
        check_memory(checks, broker->client_memory, kind);
    }
    const struct open_listener *listeners =
        diagnostics_listeners(broker->diagnostics, &arena, &count);
    for (int32_t i = 0; i < count; i++) {
        if (listeners[i].tls != NULL) {
            check_certificate(&checks->source, &listeners[i]);
        }
    }
    check_applications(&checks->source, broker, &arena);
    inspection_end_pass(&checks->source);
    arena_free(&arena);
}
