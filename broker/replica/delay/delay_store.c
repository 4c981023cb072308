/* The logs are subdirectories of the partition's directory, and are deleted with it. */
#include "broker/replica/delay/delay_store.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/tiering/tier_log.h"
#include "broker/replica/core/topic_logs.h"

/* Disk space is freed a segment at a time, and these logs turn over quickly. */
enum { SEGMENT_MAX_BYTES = 16 * 1024 * 1024, SEGMENT_MAX_MS = 60 * 60 * 1000 };

const char *delay_log_name(int32_t number)
{
    static const char *const names[] = {NULL, "delay-intake", "delay-schedule", TIER_LOG_NAME};
    assert(log_role_of(number) <= LOG_TIERS);
    return names[log_role_of(number)];
}

/* Retention is not local: the leader advances the start offsets. It keeps sorted batches in the
 * intake log, so that a replica that copies the log learns the state of their producers. */
void delay_store_configure(struct partition *partition)
{
    if (partition->delay == NULL) {
        return;
    }
    const struct log_settings *topic = &partition->group->log_settings;
    struct log_settings *settings = &partition->delay->settings;
    *settings = log_settings_default();
    settings->delete_old = false;
    settings->segment_bytes = min_i64(topic->segment_bytes, SEGMENT_MAX_BYTES);
    settings->segment_ms = min_i64(topic->segment_ms, SEGMENT_MAX_MS);
    settings->file_delete_delay_ms = 0;
    settings->producer_expire_ms = topic->producer_expire_ms;
    settings->retention_ms = topic->delete_old && topic->retention_ms >= 0
                                 ? min_i64(topic->retention_ms, topic->producer_expire_ms)
                                 : topic->producer_expire_ms;
    settings->retention_bytes = topic->delete_old ? topic->retention_bytes : -1;
}

void delay_store_free(struct partition *partition)
{
    struct delay_store *store = partition->delay;
    if (store == NULL) {
        return;
    }
    assert(store->logs[LOG_RECORDS] == partition && !store->leader.is_active);
    partition->next_log = store->logs[LOG_SCHEDULE]->next_log;
    for (int role = LOG_INTAKE; role < LOG_ROLES; role++) {
        store->logs[role]->delay = NULL;
        partition_free(store->logs[role]);
    }
    free(store);
    partition->delay = NULL;
}

static enum status open_log(struct partition *log, const struct checkpoint *checkpoint,
                            const struct journal_boot *boot, bool comes_again)
{
    assert(log->log == NULL && log_role_of(log->number) != LOG_RECORDS);
    struct log_damage damage;
    enum status status = topic_log_open(log, checkpoint, boot, comes_again, &damage);
    if (status == STATUS_OK && damage.file[0] != '\0') {
        log_error("replica",
                  "The delayed records of %s-%d are corrupt in %s/%s at position %" PRIu64 ": %s.",
                  topic_log_name(log->group), log_owner_of(log->number),
                  delay_log_name(log->number), damage.file, damage.position, damage.reason);
        return STATUS_CORRUPT;
    }
    log->next_offset = status == STATUS_OK ? partition_log_end(log->log) : 0;
    return status;
}

static enum status open_store(struct partition *partition, const struct checkpoint *checkpoint,
                              const struct journal_boot *boot, bool comes_again)
{
    assert(partition->delay == NULL && log_role_of(partition->number) == LOG_RECORDS);
    struct delay_store *store = memory_new_zero(1, sizeof *store);
    store->logs[LOG_RECORDS] = partition;
    partition->delay = store;
    delay_store_configure(partition);
    enum status status = STATUS_OK;
    for (int role = LOG_INTAKE; role < LOG_ROLES; role++) {
        struct partition *log = partition_new(partition->group, partition->number);
        log->number |= role << 24;
        log->delay = store;
        store->logs[role] = log;
        log->next_log = store->logs[role - 1]->next_log;
        store->logs[role - 1]->next_log = log;
        status = status == STATUS_OK ? open_log(log, checkpoint, boot, comes_again) : status;
    }
    if (status != STATUS_OK) {
        delay_store_free(partition);
    } else if (partition->group->leads) {
        delay_leader_start(store);
    }
    return status;
}

enum status delay_store_recover(struct partition *partition, const struct checkpoint *checkpoint,
                                const struct journal_boot *boot, bool comes_again)
{
    assert(partition->log != NULL);
    bool exists;
    enum status status = topic_log_exists(partition, LOG_INTAKE, checkpoint, &exists);
    if (status == STATUS_OK && !exists) {
        status = topic_log_exists(partition, LOG_SCHEDULE, checkpoint, &exists);
    }
    return status == STATUS_OK && exists ? open_store(partition, checkpoint, boot, comes_again)
                                         : status;
}

enum status delay_store_create(struct partition *partition)
{
    if (partition->delay != NULL) {
        return STATUS_OK;
    }
    if (partition->group->topic == NULL || partition->log == NULL) {
        return STATUS_INVALID;
    }
    const struct checkpoint none = {.group = partition->group->id};
    return open_store(partition, &none, NULL, true);
}

struct partition *group_log(struct group *group, int32_t number, bool creates)
{
    if (number < 0 || log_role_of(number) > LOG_TIERS) {
        return NULL;
    }
    struct partition *owner = group_partition(group, log_owner_of(number));
    if (owner == NULL || log_role_of(number) == LOG_RECORDS) {
        return owner;
    }
    if (log_role_of(number) == LOG_TIERS) {
        bool has_log = creates ? tier_log_create(owner) == STATUS_OK : owner->tiers != NULL;
        return has_log ? owner->tiers->records : NULL;
    }
    bool exists = creates ? delay_store_create(owner) == STATUS_OK : owner->delay != NULL;
    return exists ? owner->delay->logs[log_role_of(number)] : NULL;
}
