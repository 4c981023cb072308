/* The copier's lookups at the source: partition leaders, and log start and end offsets. */
#include <assert.h>
#include <inttypes.h>

#include "base/memory.h"
#include "client/admin/offsets.h"
#include "io/clock.h"
#include "features/mirror/copy/copier.h"

enum { LOOKUP_BACKOFF_MS = 1000, EAGER_MS = 2000 };

static bool add_broker(struct copier *copier, int32_t id)
{
    assert(id >= 0);
    EACH_OF(broker, copier->brokers, copier->broker_count) {
        if (broker->id == id) {
            return true;
        }
    }
    if (copier->broker_count == COPIER_MAX_SOURCE_BROKERS) {
        return false;
    }
    copier->brokers =
        memory_resize(copier->brokers, (size_t)copier->broker_count + 1, sizeof *copier->brokers);
    copier->brokers[copier->broker_count++] = (struct source_broker){id};
    return true;
}

/* The coordinator stops a topic that was created again. */
static void set_leader(struct copier *copier, struct copy *copy, const struct topic_info *topic)
{
    const struct partition_info *partition =
        topic != NULL ? client_find_partition(topic, copy->key.partition) : NULL;
    if (topic != NULL && topic->error_code != KAFKA_NONE) {
        copy_fail_at_source(copy, topic->error_code);
    } else if (partition == NULL ||
               mirror_topic_identity(copy->topic, topic) == IDENTITY_DIFFERENT) {
        copy_fail_at_source(copy, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    } else if (partition->leader < 0 || !add_broker(copier, partition->leader)) {
        copy_fail_at_source(copy, KAFKA_LEADER_NOT_AVAILABLE);
    } else {
        copy->leader = partition->leader;
        copy->leader_epoch = partition->leader_epoch;
    }
}

static bool fetch_metadata(struct copier *copier, struct strings names, struct topic_infos *topics)
{
    const char *error = mirror_open_source(&copier->session);
    struct client *source = copier->session.source;
    if (error == NULL &&
        !client_fetch_topics_once(source, &names, client_retry_start(source).deadline,
                                  &copier->scratch, topics)) {
        error = client_failure(source).message;
    }
    struct view pinned = copier->assignment.mirror->source_id;
    if (error == NULL && pinned.length > 0 &&
        identity_of_text(pinned, mirror_source_id(&copier->session, &copier->scratch)) !=
            IDENTITY_SAME) {
        error = "It is another cluster.";
    }
    if (error == NULL) {
        error = mirror_identity_fault(&copier->session, &copier->scratch);
    }
    return error == NULL ||
           failure_set(&copier->connection_failure, KAFKA_NETWORK_EXCEPTION, "%s", error);
}

static void find_leaders(struct copier *copier)
{
    struct strings names = {0};
    struct topic_infos topics = {0};
    uint64_t now_ms = clock_monotonic_ms();
    bool is_due = now_ms >= copier->next_lookup_ms;
    EACH(copy, copier->assignment) {
        if (copy->leader < 0) {
            strings_add(&copier->scratch, &names, copy->key.topic);
            is_due |= copy->error == KAFKA_NONE || now_ms - copy->failing_since_ms < EAGER_MS;
        }
    }
    if (names.count == 0 || !is_due) {
        return;
    }
    strings_sort_unique(&names);
    bool is_known = fetch_metadata(copier, names, &topics);
    copier->next_lookup_ms = clock_monotonic_ms() + LOOKUP_BACKOFF_MS;
    EACH(copy, copier->assignment) {
        if (copy->leader < 0 && is_known) {
            set_leader(copier, copy, ARRAY_FIND(topics, copy->key.topic));
        } else if (copy->leader < 0) {
            copy_fail_at_source(copy, KAFKA_NETWORK_EXCEPTION);
        }
    }
}

static void resolve_range(struct copier *copier, struct copy *copy, int64_t start, int64_t end)
{
    assert(copy->is_out_of_range);
    copy->is_out_of_range = false;
    if (start < 0 || end < start || end > MIRROR_MAX_OFFSET) {
        return;
    }
    if (end < copy->tip.next_offset) {
        copier_stop_topic(copier, copy,
                          text_format(&copier->scratch,
                                      "The source has truncated partition %d to offset %" PRId64
                                      "; the copy ends at %" PRId64 ". " COPIER_LAST_COPY,
                                      copy->key.partition, end, copy->tip.next_offset));
    }
    copy->source_start = start;
}

/* Unlike the high watermark of a Fetch, ListOffsets never goes back after an election (KIP-207). */
static void resolve_ranges(struct copier *copier)
{
    struct client *source = copier->session.source;
    struct topic_partitions keys = {0};
    struct partition_offsets starts;
    struct partition_offsets ends;
    EACH(copy, copier->assignment) {
        if (copy->is_out_of_range && copy->leader >= 0 && copy->phase == COPY_READY) {
            *ARRAY_PUSH(&copier->scratch, keys) = copy->key;
        }
    }
    if (keys.count == 0 ||
        !admin_list_offsets(source, &copier->scratch, keys, ADMIN_EARLIEST, &starts) ||
        !admin_list_offsets(source, &copier->scratch, keys, ADMIN_LATEST, &ends)) {
        return;
    }
    assert(starts.count == keys.count && ends.count == keys.count);
    for (int32_t i = 0; i < keys.count; i++) {
        struct copy *copy = ADMIN_FIND(copier->assignment, keys.items[i]);
        if (copy->is_out_of_range) {
            resolve_range(copier, copy, starts.items[i].offset, ends.items[i].offset);
        }
    }
}

void copier_look_up(struct copier *copier)
{
    find_leaders(copier);
    resolve_ranges(copier);
}
