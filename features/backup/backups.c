/* Decides which of its own operations the active controller needs next. */
#include "features/backup/backups.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/log.h"
#include "base/memory.h"
#include "features/backup/state.h"
#include "broker/config/value.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/machine.h"
#include "io/clock.h"

static struct backups *backups_of(const struct broker *broker)
{
    return broker->remote != NULL ? broker->remote->backups : NULL;
}

void backups_open(struct broker *broker)
{
    if (broker->remote != NULL) {
        struct backups *backups = memory_new(sizeof *backups);
        *backups = (struct backups){broker, {PTHREAD_MUTEX_INITIALIZER}};
        list_init(&backups->queue);
        list_init(&backups->recent);
        broker->remote->backups = backups;
    }
}

struct catalog_cache *backups_catalog(const struct broker *broker)
{
    assert(backups_of(broker) != NULL);
    return &backups_of(broker)->catalog;
}

const struct image *backups_image(const struct backups *backups)
{
    assert(backups->broker->metadata->announced);
    return backups->broker->metadata->image;
}

struct view backups_read(const struct image *image, const char *key)
{
    return image_config(image, CONFIG_RESOURCE_REMOTE, VIEW_EMPTY, view_text(key));
}

void backups_record(struct record_list *records, const char *key, const char *text)
{
    record_list_add(records, &config_record_type, 0,
                    &(struct config_record){CONFIG_RESOURCE_REMOTE, VIEW_EMPTY, view_text(key),
                                            view_text(text)});
}

int64_t backups_read_time(const struct image *image, const char *key)
{
    struct view text = backups_read(image, key);
    int64_t time_ms;
    return text.data != NULL && config_number_parse(text, &time_ms) ? time_ms : 0;
}

void backups_record_time(struct record_list *records, const char *key, int64_t time_ms)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRId64, time_ms);
    backups_record(records, key, text);
}

int64_t backups_name_time(const struct backup_name *name)
{
    enum { MIN_YEAR = 1970 - 1900, MAX_YEAR = 9998 - 1900 };
    struct tm parts = {0};
    const char *millis = strptime(name->text, "%Y%m%dT%H%M%S.", &parts);
    return millis != NULL && parts.tm_year >= MIN_YEAR && parts.tm_year <= MAX_YEAR
               ? (int64_t)timegm(&parts) * 1000 + strtol(millis, NULL, 10)
               : 0;
}

void backups_pass_name(struct backups *backups, const struct backup_name *name)
{
    int64_t time_ms = backups_name_time(name);
    if (time_ms > backups->last_attempt_ms) {
        backups->last_attempt_ms = time_ms;
    }
}

struct uuid backups_read_id(const struct image *image, const char *key)
{
    struct uuid id;
    struct view text = backups_read(image, key);
    return text.data != NULL && uuid_parse(text, &id) == STATUS_OK ? id : (struct uuid){0};
}

void backups_record_id(struct record_list *records, const char *key, struct uuid id)
{
    char text[UUID_TEXT_LENGTH + 1];
    assert(!uuid_is_zero(id));
    uuid_text(id, text);
    backups_record(records, key, text);
}

bool backups_is_controller(const struct broker *broker)
{
    const struct metadata_log *log = broker->metadata;
    return log->announced && log->group != NULL && group_error(log->group) == KAFKA_NONE &&
           !broker->closing;
}

static bool awaits_restore(const struct backups *backups)
{
    const struct image *image = backups->broker->metadata->image;
    return backups->broker->remote->source != NULL &&
           image_next_group_id(image) == METADATA_GROUP_ID + 1 &&
           uuid_is_zero(backups_read_id(image, LINEAGE_KEY));
}

/* Clients must not meet a shard that lacks the restored ACLs. */
static bool may_serve(const struct backups *backups)
{
    return !awaits_restore(backups) &&
           metadata_delivered(backups->broker) >= backups->broker->metadata->rounds_end;
}

bool backups_defer_ready(struct broker *broker)
{
    struct backups *backups = backups_of(broker);
    if (backups == NULL || broker->remote->source == NULL) {
        return false;
    }
    if (awaits_restore(backups)) {
        log_info("backup", "The cluster is new. Waiting for the active controller to restore it "
                           "from ottla.restore.url.");
    } else if (!backups->defers_ready && !restore_is_running(broker->metadata->image)) {
        log_info("backup", "ottla.restore.url is ignored, because the cluster has data.");
    }
    backups->defers_ready = !may_serve(backups);
    return backups->defers_ready;
}

static bool is_backup_due(const struct backups *backups, uint64_t now_ms)
{
    const struct broker *broker = backups->broker;
    int64_t interval_ms = config_long(broker->config, CONFIG_OTTLA_BACKUP_INTERVAL_MS);
    int64_t age_ms = clock_wall_ms() - broker->remote->last_backup_ms;
    return interval_ms > 0 && backups->has_listed && now_ms >= backups->schedule_ms &&
           (age_ms >= interval_ms || age_ms < 0) && image_topic_count(backups_image(backups)) > 0 &&
           (backups->restores.topic_count == 0 || restore_is_blocked(backups));
}

static bool is_verification_due(const struct backups *backups, uint64_t now_ms)
{
    const struct remote_node *node = backups->broker->remote;
    int64_t interval_ms =
        config_long(backups->broker->config, CONFIG_OTTLA_BACKUP_VERIFY_INTERVAL_MS);
    return interval_ms > 0 && node->is_verified && node->last_backup_ms > 0 &&
           now_ms >= backups->verify_ms && node->verified_ms > 0 &&
           llabs(clock_wall_ms() - node->verified_ms) >= interval_ms;
}

static void plan(struct backups *backups, uint64_t now_ms)
{
    const struct config *config = backups->broker->config;
    struct remote_node *node = backups->broker->remote;
    assert(!backups->is_running);
    if (now_ms >= backups->cleanup_ms) {
        backups->needs_full_cleanup = true;
        backups->cleanup_ms =
            now_ms + (uint64_t)config_long(config, CONFIG_OTTLA_REMOTE_SWEEP_INTERVAL_MS);
    }
    if (awaits_restore(backups)) {
        operation_add(backups, OPERATION_RESTORE_CLUSTER);
    } else if (node->store != NULL && !node->has_folder) {
        operation_add(backups, OPERATION_CLAIM);
    }
    if (node->is_verified && is_backup_due(backups, now_ms)) {
        uint64_t interval_ms = (uint64_t)config_long(config, CONFIG_OTTLA_BACKUP_INTERVAL_MS);
        backups->schedule_ms =
            now_ms + interval_ms / (node->last_backup_ms > clock_wall_ms() ? 1 : 10);
        operation_add(backups, OPERATION_CREATE);
    }
    if (node->is_verified &&
        (node->needs_cleanup || backups->needs_full_cleanup || now_ms >= backups->grace_end_ms)) {
        operation_add(backups, OPERATION_CLEANUP);
    }
    if (is_verification_due(backups, now_ms)) {
        operation_add(backups, OPERATION_VERIFY_SLICE);
    }
}

void backups_tick(struct broker *broker, uint64_t now_ms)
{
    struct backups *backups = backups_of(broker);
    if (backups == NULL || !broker->metadata->announced || broker->closing) {
        return;
    }
    const struct image *image = backups_image(backups);
    remote_node_configure(broker->remote, image_broker_config(image));
    store_check_tick(backups, now_ms);
    broker->remote->verified_ms = backups_read_time(image, VERIFIED_KEY);
    broker->remote->damaged_backup_ms = backups_read_time(image, DAMAGED_KEY);
    if (backups->defers_ready && may_serve(backups) && !broker->stopping) {
        broker->ready(broker);
    }
    if (!backups_is_controller(broker)) {
        broker->remote->last_backup_ms = 0;
        operations_run(backups); /* which fails them */
        return;
    }
    if (backups->epoch != (int32_t)raft_term(group_raft(broker->metadata->group))) {
        backups->epoch = (int32_t)raft_term(group_raft(broker->metadata->group));
        backups->has_listed = false;
        backups->cleanup_ms = now_ms;
    }
    if (backups->broker_count != image_broker_count(image)) {
        backups->broker_count = image_broker_count(image);
        backups->brokers_changed_ms = now_ms;
    }
    restore_watch_tick(backups, now_ms);
    publisher_tick(backups, now_ms);
    if (list_is_empty(&backups->queue) && now_ms >= backups->retry_ms) {
        plan(backups, now_ms);
    }
    operations_run(backups);
}

void backups_stop(struct broker *broker)
{
    struct backups *backups = backups_of(broker);
    if (backups != NULL && backups->is_running) {
        shard_timer_stop(&container_of(list_first(&backups->queue), struct operation, link)->timer);
    }
}

void backups_free(struct broker *broker)
{
    struct backups *backups = backups_of(broker);
    if (backups != NULL) {
        assert(!backups->check.is_running || backups->check.awaits_barrier);
        operations_free(backups);
        round_clear(&backups->restores);
        publisher_free(&backups->publisher);
        free(backups->catalog.known.items);
        buffer_free(&backups->check.cursor.bookmark);
        pthread_mutex_destroy(&backups->catalog.lock);
        free(backups);
    }
}
