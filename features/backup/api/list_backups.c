/* ListBackups: any broker lists the store. Only a few such requests may wait for it at a time. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "features/backup/api/handlers.h"
#include "features/backup/backups.h"
#include "broker/store/remote_node.h"
#include "broker/request/request.h"
#include "messages/errors.h"

enum { MAX_LISTINGS = 4 };

struct listing {
    struct remote_job job;
    struct request *request;
    struct backup_summaries found;
    struct uuid *topic_ids; /* for each of those, if the request has a topic */
    struct arena arena;
    struct backup_metadata chosen; /* of the backup that the request names */
};

/* Keeps the backups that have the topic, and gives them its size and state. */
static enum status select_topic(struct listing *listing, struct view name)
{
    struct backup_summaries *found = &listing->found;
    enum status status = STATUS_OK;
    size_t count = 0;
    listing->topic_ids = memory_new_zero(found->count + 1, sizeof *listing->topic_ids);
    for (size_t i = 0; i < found->count && status == STATUS_OK; i++) {
        struct backup_metadata metadata;
        struct arena arena;
        arena_init(&arena, SIZE_MAX / 2);
        status = catalog_read_metadata(listing->job.node->store, &found->items[i], &arena,
                                       &metadata, &listing->job.error);
        const struct backup_metadata_topic *topic =
            status == STATUS_OK ? backup_find_topic(&metadata, name) : NULL;
        if (topic != NULL) {
            found->items[count] = found->items[i];
            found->items[count].size_bytes = topic->size_bytes > 0 ? topic->size_bytes : 0;
            found->items[count].is_partial = topic->is_partial;
            listing->topic_ids[count++] = topic->topic_id;
        }
        status = status == STATUS_NOT_FOUND || status == STATUS_CORRUPT ? STATUS_OK : status;
        arena_free(&arena);
    }
    found->count = count;
    return status;
}

static enum status run_listing(struct remote_job *job)
{
    struct listing *listing = container_of(job, struct listing, job);
    const struct list_backups_request *message = listing->request->message;
    enum status status = catalog_list(job->node->store, backups_catalog(job->shard->broker),
                                      &listing->found, &job->error);
    for (size_t i = 0; i < listing->found.count && status == STATUS_OK; i++) {
        if (view_is(message->backup, listing->found.items[i].name.text)) {
            status = catalog_read_metadata(job->node->store, &listing->found.items[i],
                                           &listing->arena, &listing->chosen, &job->error);
        }
    }
    return status == STATUS_OK && message->topic.data != NULL
               ? select_topic(listing, message->topic)
               : status;
}

static void respond(struct remote_job *job, enum status status)
{
    struct listing *listing = container_of(job, struct listing, job);
    struct request *request = listing->request;
    struct remote_node *node = request->home->broker->remote;
    struct list_backups_response response = {.url = view_text(node->url)};
    struct arena *arena = &listing->arena;
    assert(node->listings > 0);
    node->listings--;
    response.topic_names =
        arena_take(arena, (size_t)listing->chosen.topics_count + 1, sizeof(struct view));
    for (int32_t i = 0; i < listing->chosen.topics_count; i++) {
        response.topic_names[response.topic_names_count++] = listing->chosen.topics[i].name;
    }
    response.backups = arena_take(arena, listing->found.count + 1, sizeof *response.backups);
    for (size_t i = 0; i < listing->found.count && status == STATUS_OK; i++) {
        const struct backup_summary *summary = &listing->found.items[i];
        struct view folder = arena_copy(arena, view_text(layout_cluster(summary->store_id).text));
        response.backups[response.backups_count++] = (struct list_backups_response_backup){
            .name = arena_copy(arena, view_text(summary->name.text)),
            .folder = folder,
            .is_own = node->has_folder && view_is(folder, node->folder.text) &&
                      summary->adopted_ms == node->adopted_ms,
            .is_scheduled = summary->is_scheduled,
            .time_ms = summary->time_ms,
            .topic_count = summary->topic_count,
            .size_bytes = summary->size_bytes,
            .uploaded_bytes = summary->uploaded_bytes,
            .is_partial = summary->is_partial,
            .is_damaged = summary->time_ms == node->damaged_backup_ms,
            .topic_id = listing->topic_ids != NULL ? listing->topic_ids[i] : (struct uuid){{0}}};
    }
    if (status != STATUS_OK) {
        response.error_code = KAFKA_KAFKA_STORAGE_ERROR;
        response.error_message = view_text(job->error.text);
    }
    free(listing->found.items);
    free(listing->topic_ids);
    struct arena used = *arena; /* the listing ends with the request */
    request_answer(request, request->home, &response);
    arena_free(&used);
}

void list_backups_handle(struct request *request)
{
    struct remote_node *node = request->home->broker->remote;
    if (node == NULL || node->store == NULL) {
        request_answer(request, request->home, &list_backups_response_default);
        return;
    }
    struct listing *listing = request_take(request, 1, sizeof *listing);
    *listing = (struct listing){{REMOTE_CONTROL, run_listing, respond}, request};
    arena_init(&listing->arena, SIZE_MAX / 2);
    if (++node->listings > MAX_LISTINGS) {
        respond(&listing->job, store_fail(&listing->job.error, STATUS_BUSY,
                                          "earlier requests still wait for the store"));
    } else {
        remote_job_submit(request->home, &listing->job);
    }
}
