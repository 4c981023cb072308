/* Polls the leaders of the topics that are being restored, and removes ottla.restore.source from
 * each topic that is complete. Any later active controller goes on with that. */
#include <assert.h>
#include <inttypes.h>

#include "base/list_each.h"
#include "base/log.h"
#include "features/backup/state.h"
#include "broker/config/describe.h"
#include "broker/quorum/metadata_state.h"
#include "broker/store/restore_source.h"
#include "io/clock.h"
#include "io/problems.h"

enum { POLL_MS = 100, REPORT_MS = 5000 };

bool restore_is_running(const struct image *image)
{
    const struct topic_image *topic;
    for (uint32_t cursor = 0; (topic = image_next_topic(image, &cursor)) != NULL;) {
        if (topic_image_settings(topic)->is_restoring) {
            return true;
        }
    }
    return false;
}

/* The loss that blocks the topic, or null. A leader may not have seen its acceptance yet. */
static const char *damage_of(const struct backups *backups, const struct round_topic *polled)
{
    struct restore_source source;
    return polled->damage != NULL &&
                   restore_source_of(image_topic_by_id(backups_image(backups), polled->image->id),
                                     &source) &&
                   !source.accepts_loss
               ? polled->damage
               : NULL;
}

bool restore_is_blocked(const struct backups *backups)
{
    bool has_blocked = false;
    for (size_t i = 0; i < backups->restores.topic_count; i++) {
        const struct round_topic *topic = &backups->restores.topics[i];
        if (topic->pending > 0 && damage_of(backups, topic) == NULL) {
            return false;
        }
        has_blocked |= topic->pending > 0;
    }
    return has_blocked;
}

static struct store_error explain_damage(const struct round_topic *polled)
{
    struct store_error text;
    store_fail(&text, STATUS_CORRUPT,
               "%.400s. To restore the rest, run: ottla restore %.*s --accept-loss", polled->damage,
               VIEW_PRINT(polled->image->name));
    return text;
}

static void open_topics(struct metadata_command *command, struct image *image,
                        struct record_list *records)
{
    const struct round *round = &container_of(command, struct backups, restored)->restores;
    for (size_t i = 0; i < round->topic_count; i++) {
        const struct topic_image *topic = image_topic_by_id(image, round->topics[i].image->id);
        if (round->topics[i].pending == 0 && topic != NULL) {
            log_event(LOG_EVENT_TOPIC, "backup", "Restored topic %.*s.", VIEW_PRINT(topic->name));
            record_list_add(records, &config_record_type, 0,
                            &(struct config_record){
                                CONFIG_RESOURCE_TOPIC, topic->name,
                                view_text(config_keys[TOPIC_CONFIG_OTTLA_RESTORE_SOURCE].name)});
        }
    }
}

bool restore_is_cancelled(const struct operation *operation)
{
    return !uuid_is_zero(operation->restoring_id) &&
           operation->epoch == operation->backups->epoch &&
           image_topic_by_id(backups_image(operation->backups), operation->restoring_id) == NULL;
}

static void note_completions(struct backups *backups)
{
    LIST_EACH(struct operation, operation, &backups->recent, link) {
        const struct topic_image *topic =
            image_topic_by_id(backups_image(backups), operation->restoring_id);
        if (topic != NULL && !topic_image_settings(topic)->is_restoring) {
            operation->restoring_id = (struct uuid){0};
        }
    }
}

static void topics_opened(struct metadata_command *command, int16_t error)
{
    struct backups *backups = container_of(command, struct backups, restored);
    assert(backups->is_watching);
    backups->is_watching = false;
    if (error != KAFKA_NONE) {
        return;
    }
    note_completions(backups);
    if (!restore_is_running(backups_image(backups))) {
        log_info("backup", "The restore is complete.");
    }
}

static void polled(struct round *round)
{
    struct backups *backups = container_of(round, struct backups, restores);
    bool has_complete = false;
    uint64_t left_bytes = 0;
    backups->awaits_reports = false;
    const struct round_topic *blocked = NULL;
    assert(backups->is_watching);
    for (size_t i = 0; i < round->topic_count; i++) {
        struct restore_source source;
        blocked = damage_of(backups, &round->topics[i]) != NULL ? &round->topics[i] : blocked;
        has_complete |= round->topics[i].pending == 0;
        if (restore_source_of(round->topics[i].image, &source) &&
            source.size_bytes > round->topics[i].bytes) {
            left_bytes += (uint64_t)(source.size_bytes - round->topics[i].bytes);
        }
    }
    if (clock_monotonic_ms() >= backups->report_ms) {
        backups->report_ms = clock_monotonic_ms() + REPORT_MS;
        log_info("backup", "The restore has %" PRIu64 " bytes of %zu topics to go%s%s.", left_bytes,
                 round->topic_count, round->problem.text[0] != '\0' ? "; " : "",
                 round->problem.text);
    }
    if (blocked != NULL) {
        problem_note(PROBLEM_BACKUP_BLOCKED, ABOUT(.subject = VIEW_LITERAL("restore")),
                     "A restore is blocked: %s%s.", explain_damage(blocked).text,
                     backups->broker->remote->source != NULL
                         ? ", or set ottla.restore.accept.loss=true"
                         : "");
    }
    backups->is_watching = has_complete && backups_is_controller(backups->broker);
    if (backups->is_watching) {
        backups->restored = (struct metadata_command){.run = open_topics, .done = topics_opened};
        metadata_submit(round->shard, &backups->restored);
    }
}

static bool has_same_topics(const struct round *round, const struct image *image)
{
    const struct topic_image *topic;
    size_t next = 0;
    for (uint32_t cursor = 0; (topic = image_next_topic(image, &cursor)) != NULL;) {
        if (topic_image_settings(topic)->is_restoring &&
            (next == round->topic_count || round->topics[next++].image != topic)) {
            return false;
        }
    }
    return next == round->topic_count;
}

void restore_watch_tick(struct backups *backups, uint64_t now_ms)
{
    struct round *round = &backups->restores;
    if (backups->is_watching || now_ms < backups->watch_ms) {
        return;
    }
    backups->watch_ms = now_ms + POLL_MS;
    if (backups->watched_offset != backups->broker->metadata->rounds_end &&
        !has_same_topics(round, backups_image(backups))) {
        round->shard = &backups->broker->shards[0];
        round->done = polled;
        round->request.backup = VIEW_EMPTY;
        round_select(round, backups_image(backups), true);
        round_enter(round, BACKUP_RESTORE);
        backups->awaits_reports = round->topic_count > 0;
    }
    backups->watched_offset = backups->broker->metadata->rounds_end;
    if (round->topic_count > 0) {
        backups->is_watching = true;
        round_send(round);
    }
}

void restore_watch_describe(const struct backups *backups, struct arena *arena,
                            struct describe_backup_operations_response *response)
{
    const struct image *image = backups_image(backups);
    const struct round *round = &backups->restores;
    const struct topic_image *topic;
    size_t next = 0; /* the round has the image's order, unless topics have changed since */
    response->restores =
        arena_require(arena, image_topic_count(image) + 1, sizeof *response->restores);
    for (uint32_t cursor = 0; (topic = image_next_topic(image, &cursor)) != NULL;) {
        struct restore_source source;
        bool is_polled =
            next < round->topic_count && uuid_equal(round->topics[next].image->id, topic->id);
        if (restore_source_of(topic, &source)) {
            bool is_blocked = is_polled && damage_of(backups, &round->topics[next]) != NULL;
            response->restores[response->restores_count++] =
                (struct describe_backup_operations_response_restore){
                    .topic = topic->name,
                    .backup = arena_copy(arena, view_text(source.backup.text)),
                    .done_bytes = is_polled ? round->topics[next].bytes : 0,
                    .size_bytes = source.size_bytes,
                    .error = is_blocked
                                 ? arena_copy(arena,
                                              view_text(explain_damage(&round->topics[next]).text))
                                 : view_text(round->problem.text),
                    .is_blocked = is_blocked};
        }
        next += is_polled;
    }
}
