/* Compares each partition's manifest with a listing of its folder. A segment counts as lost only
 * after a failed read. Threads visit several partitions at once, and add their results in order. */
#include "features/backup/inspect.h"

#include <assert.h>

#include "base/min_max.h"
#include "io/clock.h"
#include "io/threads.h"
#include "storage/remote/last_upload.h"

enum { MAX_THREADS = 16, MAX_HELD_BYTES = 16 * 1024 * 1024 /* or else one segment */ };

/* One call of inspect_topic or inspect_backup. */
struct survey {
    struct inspection *total;
    struct inspection settings; /* the total's, without results */
    const struct backup_metadata_topic *topics;
    int32_t topic_count;
    const struct restore_source *source;  /* of the only topic, or else null */
    const struct backup_summary *summary; /* has the sources in that case */

    pthread_mutex_t lock; /* for the rest, and for `total` */
    pthread_cond_t change;
    int32_t next_topic;
    int32_t next_partition;
    int64_t started_count; /* of visits */
    int64_t added_count;
    size_t held_bytes;
    bool has_losses; /* in the topic that is being added */
    enum status status;
};

struct visit {
    struct survey *survey;
    struct inspection *inspection; /* of this partition alone */
    struct view topic;
    struct object_name folder;
    struct partition_manifest manifest;
    struct inventory inventory;
    size_t segment; /* over all logs */
};

struct restore_source inspect_source(const struct backup_summary *summary,
                                     const struct backup_metadata_topic *topic)
{
    return (struct restore_source){.partition_count = topic->partition_count,
                                   .size_bytes = topic->size_bytes,
                                   .backup = summary->name,
                                   .folder = layout_topic(layout_cluster(summary->store_id).text,
                                                          topic->name, topic->topic_id),
                                   .adopted_ms = summary->adopted_ms};
}

static void add_loss(const struct visit *visit, const char *part, const char *reason)
{
    losses_add(visit->inspection->losses, "%.*s-%d: %s: %s.", VIEW_PRINT(visit->topic),
               visit->inspection->partition, part, reason);
}

static void add_range(const struct visit *visit, int role, struct manifest_gap range,
                      const char *reason)
{
    struct store_error part;
    store_fail(&part, STATUS_CORRUPT, LOST_OFFSETS, range.from, range.to - 1);
    add_loss(visit, role == 0 ? part.text : LOST_DELAYED, reason);
}

static enum status download(const struct visit *visit, const struct remote_segment *segment)
{
    struct survey *survey = visit->survey;
    struct buffer batches = {0};
    pthread_mutex_lock(&survey->lock);
    while (survey->held_bytes > 0 && survey->held_bytes + segment->size_bytes > MAX_HELD_BYTES) {
        pthread_cond_wait(&survey->change, &survey->lock);
    }
    survey->held_bytes += segment->size_bytes;
    pthread_mutex_unlock(&survey->lock);
    enum status status = remote_segment_download(visit->inspection->store, visit->folder.text,
                                                 segment, &batches, visit->inspection->error);
    buffer_free(&batches);
    pthread_mutex_lock(&survey->lock);
    survey->held_bytes -= segment->size_bytes;
    pthread_cond_broadcast(&survey->change);
    pthread_mutex_unlock(&survey->lock);
    return status;
}

static enum status check_segment(struct visit *visit, int role, size_t number)
{
    struct inspection *inspection = visit->inspection;
    struct object_store *store = inspection->store;
    const struct remote_segment *segment = manifest_log_at(&visit->manifest.logs[role], number);
    const struct stored_segment *stored = inventory_find(&visit->inventory, segment);
    if (inspection->read_bytes == NULL && stored_segment_is_whole(stored)) {
        return STATUS_OK;
    }
    enum status status = download(visit, segment);
    if (object_is_lost(store, visit->folder.text, status)) {
        inspection->lost_objects++;
        add_range(visit, role, manifest_log_range(&visit->manifest.logs[role], number),
                  inspection->error->text);
    } else if (status != STATUS_OK) {
        return status;
    } else if (inspection->read_bytes != NULL) {
        *inspection->read_bytes += segment->size_bytes;
    }
    if (!inspection->marks_corrupt || stored == NULL ||
        stored->is_corrupt == (status == STATUS_CORRUPT)) {
        return STATUS_OK;
    }
    const struct object_name marker =
        remote_segment_name(visit->folder.text, segment, INVENTORY_CORRUPT);
    return stored->is_corrupt
               ? object_remove(store, marker.text, inspection->error)
               : object_put(store, marker.text, LAYOUT_NO_CONTENT, inspection->error);
}

static void count_segment(struct inspection *inspection, int role,
                          const struct remote_segment *segment)
{
    inspection->size_bytes += segment->size_bytes;
    if (segment->writer_epoch > inspection->max_epoch) {
        inspection->max_epoch = segment->writer_epoch;
    }
    if (role == 0 && segment->max_timestamp > 0 &&
        (inspection->oldest_ms == 0 || segment->max_timestamp < inspection->oldest_ms)) {
        inspection->oldest_ms = segment->max_timestamp;
    }
}

static enum status check_log(struct visit *visit, int role)
{
    struct inspection *inspection = visit->inspection;
    const struct manifest_log *log = &visit->manifest.logs[role];
    enum status status = STATUS_OK;
    for (struct manifest_gap gap = {0}; manifest_log_find_gap(log, gap.to, &gap);) {
        add_range(visit, role, gap, LOST_IN_GAP);
    }
    for (size_t i = 0; i < manifest_log_count(log) && status == STATUS_OK && !inspection->is_paused;
         i++) {
        if (visit->segment++ < inspection->segment) {
            continue;
        }
        count_segment(inspection, role, manifest_log_at(log, i));
        status = check_segment(visit, role, i);
        inspection->segment++;
        inspection->is_paused =
            inspection->pause_ms > 0 && clock_monotonic_ms() >= inspection->pause_ms;
    }
    return status;
}

static enum status check_partition(struct visit *visit, const struct restore_source *source)
{
    struct inspection *inspection = visit->inspection;
    struct object_store *store = inspection->store;
    const char *folder = visit->folder.text;
    enum status status = restore_source_manifest(store, source, inspection->partition,
                                                 &visit->manifest, inspection->error);
    if (object_is_lost(store, folder, status)) {
        inspection->lost_objects++;
        add_loss(visit, LOST_PARTITION, inspection->error->text);
        partition_manifest_free(&visit->manifest);
        status = STATUS_OK;
    }
    if (status == STATUS_OK && source->to_last_upload) {
        status =
            last_upload_extend(store, folder, (struct upload_filter){source->adopted_ms, INT32_MAX},
                               &visit->manifest, inspection->error);
    }
    status = status == STATUS_OK
                 ? inventory_read(store, folder, &visit->inventory, inspection->error)
                 : status;
    inspection->has_later_uploads |=
        inventory_seek(&visit->inventory, visit->manifest.logs->end_offset) <
        visit->inventory.count;
    for (int role = 0; role < MANIFEST_LOGS && status == STATUS_OK; role++) {
        status = check_log(visit, role);
    }
    return status;
}

static void add_results(struct inspection *total, const struct inspection *part)
{
    losses_append(total->losses, part->losses);
    total->lost_objects += part->lost_objects;
    total->size_bytes += part->size_bytes;
    total->max_epoch = part->max_epoch > total->max_epoch ? part->max_epoch : total->max_epoch;
    if (part->oldest_ms != 0 && (total->oldest_ms == 0 || part->oldest_ms < total->oldest_ms)) {
        total->oldest_ms = part->oldest_ms;
    }
    total->has_later_uploads |= part->has_later_uploads;
    total->is_paused = part->is_paused;
    total->segment = part->segment;
}

static int32_t partition_count(const struct survey *survey, int32_t topic)
{
    return survey->source != NULL ? survey->source->partition_count
                                  : survey->topics[topic].partition_count;
}

/* Moves the total's position behind a partition that is complete. */
static void advance(struct survey *survey)
{
    struct inspection *total = survey->total;
    const struct backup_metadata_topic *topic = &survey->topics[total->topic];
    total->segment = 0;
    if (++total->partition < partition_count(survey, total->topic)) {
        return;
    }
    if (topic->is_partial && !survey->has_losses) {
        losses_add(total->losses, "%.*s: not all partitions were copied.", VIEW_PRINT(topic->name));
    }
    survey->has_losses = false;
    total->partition = 0;
    total->topic++;
}

static enum status visit_partition(struct survey *survey, struct inspection *part)
{
    const struct backup_metadata_topic *topic = &survey->topics[part->topic];
    const struct restore_source source =
        survey->source != NULL ? *survey->source : inspect_source(survey->summary, topic);
    struct visit visit = {survey, part, topic->name,
                          object_name("%s%d/", source.folder.text, part->partition)};
    enum status status =
        part->partition < source.partition_count ? check_partition(&visit, &source) : STATUS_OK;
    partition_manifest_free(&visit.manifest);
    inventory_free(&visit.inventory);
    return status;
}

/* Called with the lock, which it releases meanwhile. */
static void visit_next(struct survey *survey)
{
    struct arena arena;
    struct store_error error = {0};
    struct losses losses = {&arena};
    struct inspection part = survey->settings;
    int64_t turn = survey->started_count++;
    part.error = &error;
    part.losses = &losses;
    part.topic = survey->next_topic;
    part.partition = survey->next_partition;
    part.segment = turn == 0 ? survey->total->segment : 0;
    if (++survey->next_partition >= partition_count(survey, part.topic)) {
        survey->next_topic++;
        survey->next_partition = 0;
    }
    pthread_mutex_unlock(&survey->lock);
    arena_init(&arena, SIZE_MAX);
    enum status status = visit_partition(survey, &part);
    pthread_mutex_lock(&survey->lock);
    while (survey->added_count != turn) {
        pthread_cond_wait(&survey->change, &survey->lock);
    }
    if (survey->status == STATUS_OK) {
        survey->status = status;
        survey->has_losses |= losses.count > 0;
        add_results(survey->total, &part);
        if (status != STATUS_OK) {
            *survey->total->error = error;
        } else if (!part.is_paused) {
            advance(survey);
        }
    }
    survey->added_count++;
    pthread_cond_broadcast(&survey->change);
    arena_free(&arena);
}

static void *visit_all(void *context)
{
    struct survey *survey = context;
    pthread_mutex_lock(&survey->lock);
    while (survey->status == STATUS_OK && !survey->total->is_paused &&
           survey->next_topic < survey->topic_count) {
        visit_next(survey);
    }
    pthread_mutex_unlock(&survey->lock);
    return NULL;
}

static enum status run_survey(struct survey *survey)
{
    const struct inspection *total = survey->total;
    pthread_t threads[MAX_THREADS];
    int64_t visit_count = 0;
    int thread_count = 0;
    assert(!total->is_paused);
    survey->settings = (struct inspection){
        total->store, NULL, NULL, total->read_bytes, total->marks_corrupt, total->pause_ms};
    survey->next_topic = total->topic;
    survey->next_partition = total->partition;
    pthread_mutex_init(&survey->lock, NULL);
    pthread_cond_init(&survey->change, NULL);
    for (int32_t i = total->topic; i < survey->topic_count && total->pause_ms == 0; i++) {
        visit_count += partition_count(survey, i);
    }
    while (thread_count + 1 < min_i64(visit_count, MAX_THREADS) &&
           thread_start(&threads[thread_count], 0, visit_all, survey)) {
        thread_count++;
    }
    visit_all(survey);
    while (thread_count > 0) {
        pthread_join(threads[--thread_count], NULL);
    }
    pthread_cond_destroy(&survey->change);
    pthread_mutex_destroy(&survey->lock);
    return survey->status;
}

enum status inspect_topic(struct inspection *inspection, const struct backup_metadata_topic *topic,
                          const struct restore_source *source)
{
    inspection->topic = 0;
    return run_survey(
        &(struct survey){inspection, .topics = topic, .topic_count = 1, .source = source});
}

enum status inspect_backup(struct inspection *inspection, const struct backup_summary *summary,
                           const struct backup_metadata *metadata)
{
    return run_survey(&(struct survey){inspection, .topics = metadata->topics,
                                       .topic_count = metadata->topics_count, .summary = summary});
}
