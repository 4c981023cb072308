/* Compares the end of each copy with the source's. A partition with waiting delayed records counts
 * with its final offset, which their deliveries do not change. */
#include <assert.h>
#include <inttypes.h>

#include "features/mirror/copy/coordinator.h"
#include "features/mirror/copy/delayed_source.h"
#include "features/mirror/copy/memo.h"

enum { COMMIT_WAIT_MS = 2000, COMMIT_POLL_MS = 100 };

static struct topic_partitions followed_partitions(struct mirror_round *round)
{
    struct mirror_report *report = &round->session->report;
    struct topic_partitions keys = {0};
    EACH(topic, round->status->topics) {
        const struct topic_info *source = ARRAY_FIND(round->topics, topic->name);
        if (mirror_followed_topic(round, topic->name) == NULL) {
            continue;
        }
        if (source->partitions.count > topic->definition->partition_count) {
            losses_add(&report->pending, "%s: its new partitions are not copied yet.", topic->name);
        }
        for (int32_t p = 0; p < topic->definition->partition_count; p++) {
            *ARRAY_PUSH(round->arena, keys) = (struct topic_partition){topic->name, p};
        }
    }
    return keys;
}

static void compare_log(struct mirror_round *round, const struct partition_offset *end,
                        const struct mirror_partition_status *copy)
{
    struct losses *pending = &round->session->report.pending;
    if (copy->end_offset >= 0 && copy->end_offset < end->offset) {
        losses_add(pending, "%s-%d: offsets %" PRId64 " to %" PRId64 " are not copied yet.",
                   end->key.topic, end->key.partition, copy->end_offset, end->offset - 1);
    } else if (end->offset < 0 || copy->end_offset != end->offset ||
               (copy->source_end_offset != end->offset && !round->is_read_only)) {
        losses_add(pending, "%s-%d: the copy is not compared with the source yet.", end->key.topic,
                   end->key.partition);
    }
}

/* Moves `end` to the final offset. */
static bool compare_delayed(struct mirror_round *round, const struct mirror_topic_status *topic,
                            struct partition_offset *end)
{
    struct mirror_session *session = round->session;
    const struct mirror_partition_status *copy = &topic->partitions[end->key.partition];
    const struct read_delayed_request request = {topic->definition->source_topic_id,
                                                 end->key.partition, VIEW_EMPTY};
    struct read_delayed_response source;
    if (!delayed_source_read(session, round->arena, topic->name, request, &source)) {
        losses_add(&session->report.pending,
                   "%s-%d: its delayed records are still arriving, or wait for a transaction.",
                   topic->name, end->key.partition);
        return client_failure(session->source).code == KAFKA_OFFSET_NOT_AVAILABLE;
    }
    if (copy->staged_end != source.final_offset || copy->source_end_offset < 0) {
        compare_log(round, end, copy);
        losses_add(&session->report.pending,
                   "%s-%d: %" PRId64 " delayed records are not copied yet.", topic->name,
                   end->key.partition, source.final_offset - source.end_offset);
    }
    end->offset = source.final_offset;
    return true;
}

static void report_unreadable(struct mirror_round *round, struct partition_offsets waiting)
{
    EACH(found, waiting) {
        if (found->key.partition < 0 && mirror_followed_topic(round, found->key.topic) != NULL) {
            losses_add(&round->session->report.losses,
                       "%s: %" PRId64 " delayed records wait at the source. Wait for their "
                       "delivery, or upgrade all nodes of the source.",
                       found->key.topic, found->offset);
        }
    }
}

/* Kafka acknowledges acks=1 above the high watermark, which stands still below
 * min.insync.replicas. No consumer can read those records, so neither can the mirror. */
static void compare_log_end(struct mirror_round *round, const struct partition_offset *watermark,
                            int64_t log_end)
{
    struct mirror_report *report = &round->session->report;
    const struct partition_info *partition = client_find_partition(
        ARRAY_FIND(round->topics, watermark->key.topic), watermark->key.partition);
    bool is_degraded = partition != NULL && partition->isr.count < partition->replicas.count;
    if (round->is_thorough || !is_degraded) {
        losses_add(is_degraded ? &report->losses : &report->pending,
                   "%s-%d: offsets %" PRId64 " to %" PRId64
                   " are above the source's high watermark%s",
                   watermark->key.topic, watermark->key.partition, watermark->offset, log_end - 1,
                   is_degraded ? ". Bring its replicas back, or lower its min.insync.replicas and "
                                 "write one more record."
                               : ".");
    }
}

/* The record of a running producer is above the high watermark for a moment, which is no loss. */
static bool read_watermarks(struct mirror_round *round, struct topic_partitions keys,
                            struct partition_offsets log_ends, struct partition_offsets *ends)
{
    for (int waited_ms = 0;; waited_ms += COMMIT_POLL_MS) {
        bool is_committed = true;
        if (!admin_require_offsets(round->session->source, round->arena, keys, ADMIN_LATEST,
                                   ends)) {
            return false;
        }
        EACH(log_end, log_ends) {
            is_committed &= log_end->failure.code != KAFKA_NONE ||
                            log_end->offset <= ends->items[log_end - log_ends.items].offset;
        }
        if (is_committed || !round->is_thorough || waited_ms >= COMMIT_WAIT_MS ||
            !mirror_sleep(round->session, COMMIT_POLL_MS)) {
            return true;
        }
    }
}

/* Waiting records are listed first: one that is delivered in between is below the end offset. */
bool mirror_compare_ends(struct mirror_round *round, uint64_t *ends_hash)
{
    static const char no_delayed[] = "Cannot read the source's delayed records";
    struct mirror_session *session = round->session;
    struct client *source = session->source;
    struct topic_partitions keys = followed_partitions(round);
    struct partition_offsets waiting = {0};
    struct partition_offsets log_ends;
    struct partition_offsets ends;
    if (keys.count > 0 &&
        !delayed_source_list(session, round->arena, keys.items->topic, &waiting)) {
        return mirror_problem(session, NULL, no_delayed, client_failure(source).message);
    }
    if (!admin_list_log_ends(source, round->arena, keys, &log_ends) ||
        !read_watermarks(round, keys, log_ends, &ends)) {
        return mirror_problem(session, NULL, "Cannot read the source's end offsets",
                              client_failure(source).message);
    }
    if (round->is_thorough) {
        report_unreadable(round, waiting);
    }
    *ends_hash = 0;
    EACH(end, ends) {
        const struct mirror_topic_status *topic = mirror_followed_topic(round, end->key.topic);
        const struct partition_offset *log_end = &log_ends.items[end - ends.items];
        assert(topic != NULL);
        if (kafka_error_is_retriable(log_end->failure.code)) {
            return mirror_problem(session, topic->name, "Cannot read the source's log end offset",
                                  log_end->failure.message);
        }
        if (log_end->failure.code == KAFKA_NONE && log_end->offset > end->offset) {
            compare_log_end(round, end, log_end->offset);
            *ends_hash = memo_hash_number(*ends_hash, log_end->offset);
        }
        if (ADMIN_FIND(waiting, end->key) == NULL) {
            compare_log(round, end, &topic->partitions[end->key.partition]);
        } else if (!compare_delayed(round, topic, end)) {
            return mirror_problem(session, topic->name, no_delayed, client_failure(source).message);
        }
        *ends_hash = memo_hash_number(*ends_hash, end->offset);
    }
    return true;
}
