/* This replica's topic config may be stale, so the tier log decides whether data is remote. */
#include "broker/replica/jobs/tiering/tier_retention.h"

#include <assert.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/jobs/tiering/remote_leader.h"
#include "broker/replica/tiering/tier_log.h"
#include "broker/replica/core/topic_logs.h"
#include "io/problems.h"
#include "storage/arrivals.h"
#include "storage/remote/local_tier.h"

bool partition_is_tiered(const struct partition *partition)
{
    const struct topic_image *topic = partition->group->topic;
    return topic != NULL && log_role_of(partition->number) == LOG_RECORDS &&
           (topic_image_settings(topic)->is_tiered ||
            partition_remote_segments(partition)->count > 0);
}

static void flushed(void *context, enum status status, int64_t synced_offset)
{
    (void)context, (void)status, (void)synced_offset; /* the next run reads the synced offset */
}

int64_t tier_retention_uploaded(const struct partition *partition)
{
    const struct group *group = partition->group;
    const struct remote_node *node = group->shard->broker->remote;
    const struct tier_log *tiers = partition->tiers;
    if (tiers == NULL || node == NULL || !topic_image_settings(group->topic)->is_tiered ||
        !node->is_verified || node->is_adopting || claims_is_held(&group->claims, CLAIM_CATCH_UP)) {
        return -1;
    }
    return segment_list_end(&tiers->list, partition_log_synced(tiers->records->log));
}

void tier_retention_trim(struct partition *partition, int64_t now_ms)
{
    const struct topic_settings *settings = topic_image_settings(partition->group->topic);
    const struct remote_node *node = partition->group->shard->broker->remote;
    struct tier_log *tiers = partition->tiers;
    assert(group_is_online(partition->group) &&
           !claims_must_wait(&partition->group->claims, CLAIM_TRIM));
    if (tiers == NULL || node == NULL ||
        claims_is_held(&partition->group->claims, CLAIM_CATCH_UP)) {
        return;
    }
    /* Only synced records count, so that no local deletion precedes its record. */
    struct partition_log *records = tiers->records->log;
    int64_t synced = partition_log_synced(records);
    if (synced < partition_log_end(records)) {
        partition_log_flush(records, flushed, NULL);
    } else {
        enum status status =
            partition_log_delete_records(records, segment_list_first_record(&tiers->list));
        assert(status == STATUS_OK);
    }
    if (settings->is_tiered && node->is_verified && !node->is_adopting) {
        const struct segment_limit retention = {settings->local_retention_ms,
                                                settings->local_retention_bytes};
        local_tier_trim(partition->log, retention, segment_list_end(&tiers->list, synced), now_ms);
    }
}

static int64_t retention_offset(const struct partition *partition, int64_t now_ms)
{
    const struct log_settings *settings = &partition->group->log_settings;
    const struct segment_list *list = partition_remote_segments(partition);
    /* A local segment that is partly uploaded is left out, so that no byte counts twice. */
    uint64_t newer_bytes = local_tier_bytes_from(partition->log, partition_remote_end(partition));
    size_t expired = segment_list_expired(list, settings->retention_ms, settings->retention_bytes,
                                          newer_bytes, arrivals_of(partition->log), now_ms);
    int64_t remote = expired > 0 ? segment_list_at(list, expired - 1)->end_offset : 0;
    int64_t local =
        expired == list->count ? partition_log_retention_offset(partition->log, now_ms) : 0;
    assert(settings->delete_old);
    return remote > local ? remote : local;
}

static void proposal_done(struct proposal *proposal, enum status status)
{
    (void)status; /* the next run, or the next leader, proposes it again */
    free(proposal);
}

static void propose(struct partition *partition, enum tier_record_type type, int64_t start_offset)
{
    struct proposal *proposal = memory_new_zero(1, sizeof *proposal);
    proposal->done = proposal_done;
    if (tier_log_create(partition) != STATUS_OK ||
        tier_log_propose(partition, type, start_offset, NULL, proposal) != RAFT_OK) {
        free(proposal);
    }
}

void tier_retention_expire(struct partition *partition, int64_t now_ms)
{
    const struct group *group = partition->group;
    const struct remote_node *node = group->shard->broker->remote;
    assert(partition_is_tiered(partition));
    if (!group->leads || !group->shard->broker->serving || !tier_log_is_settled(partition)) {
        return;
    }
    if (!topic_image_settings(group->topic)->is_tiered) {
        /* Metadata from before the last record may also be from before the topic was tiered. */
        if (node != NULL && node->min_metadata_offset >= partition->tiers->list.metadata_offset &&
            (group->remote == NULL || !group->remote->is_busy)) {
            log_event(LOG_EVENT_TOPIC, "remote",
                      "Deleting the remote segments of %s-%d, because "
                      "remote.storage.enable is false.",
                      topic_log_name(group), partition->number);
            propose(partition, TIER_CLEAR, partition_log_start(partition->log));
        }
        return;
    }
    /* The first record precedes every upload, and follows any pending plain DeleteRecords. */
    bool is_first = partition_log_size_bytes(partition->log) > 0 &&
                    (partition->tiers == NULL || partition->tiers->records->next_offset == 0);
    int64_t offset = group->log_settings.delete_old ? retention_offset(partition, now_ms) : 0;
    if (is_first || offset > partition_start_offset(partition)) {
        propose(partition, TIER_START, offset);
    }
}

/* The verdict is the same for all logs of the partition group, which owns the problem. */
static void check_uploads(const struct group *group)
{
    if (group->topic != NULL && topic_image_settings(group->topic)->is_tiered &&
        !remote_tiers_are_enabled(group->shard->broker)) {
        problem_hold(PROBLEM_STORE_OFF,
                     ABOUT(group, group->topic->name, .topic = group->topic->name),
                     "Topic %s is tiered, but this broker uploads nothing.", topic_log_name(group));
    } else {
        problem_clear(PROBLEM_STORE_OFF, group);
    }
}

void tier_retention_run(struct partition *partition, int64_t now_ms)
{
    check_uploads(partition->group);
    if (!partition_is_tiered(partition)) {
        int64_t start = partition_log_start(partition->log);
        if (partition_log_retention(partition->log, now_ms) != start) {
            group_mark_dirty(partition->group); /* the checksum of its epochs has changed */
            partition_wake(partition);
        }
        return;
    }
    tier_retention_trim(partition, now_ms);
    tier_retention_expire(partition, now_ms);
    partition_log_clean_up(partition->log, now_ms);
}
