/* The queue of operations, and the steps that they are made of. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "features/backup/state.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/machine.h"
#include "io/clock.h"
#include "io/problems.h"

#define RESTORE_V2 "restore.v2"

enum { MAX_LISTED = 16, RETRY_MS = 2000, VERIFY_RETRY_MS = 30000 };

static const struct {
    const char *name;
    const char *goal;
    void (*start)(struct operation *operation);
} types[] = {
    [OPERATION_CREATE] = {"create", "create a backup", backup_create},
    [OPERATION_VERIFY] = {"verify", "verify a backup", backup_verify},
    [OPERATION_DELETE] = {"delete", "delete a backup", backup_delete},
    [OPERATION_RESTORE] = {"restore", "restore a topic", backup_restore},
    [OPERATION_ADOPT] = {"adopt", "adopt the remote store", store_adopt},
    [OPERATION_CLEANUP] = {"cleanup", "remove unused objects", backup_cleanup},
    [OPERATION_CLAIM] = {"claim", "create the cluster's folder in the remote store", store_claim},
    [OPERATION_RESTORE_CLUSTER] = {"restore", "restore the cluster from ottla.restore.url",
                                   backup_restore},
    [OPERATION_VERIFY_SLICE] = {"verify", "verify a backup", backup_verify},
};

/* The one after `previous`, or the first for null. */
static struct operation *next_in(const struct list *list, const struct operation *previous)
{
    struct list_link *link = previous == NULL ? list_first(list) : list_next(list, &previous->link);
    return link != NULL ? container_of(link, struct operation, link) : NULL;
}

/* With an id, of those that have it. */
static int count_in(const struct list *list, const struct uuid *id)
{
    int count = 0;
    for (struct operation *at = NULL; (at = next_in(list, at)) != NULL;) {
        count += id == NULL || uuid_equal(at->id, *id);
    }
    return count;
}

static void release(struct operation *operation)
{
    assert(!operation->timer.set);
    list_remove(&operation->link);
    round_clear(&operation->round);
    arena_free(&operation->arena);
    buffer_free(&operation->live_folders);
    buffer_free(&operation->dead_folders);
}

static void destroy(struct operation *operation)
{
    arena_free(&operation->report);
    buffer_free(&operation->offsets);
    free(operation);
}

struct object_store *operation_store(const struct operation *operation)
{
    const struct remote_node *node = operation->backups->broker->remote;
    return operation->type == OPERATION_RESTORE_CLUSTER ? node->source : node->store;
}

void operation_add_stored_losses(struct operation *operation)
{
    for (int32_t i = 0; i < operation->metadata.losses_count; i++) {
        losses_add(&operation->losses, "%.*s", VIEW_PRINT(operation->metadata.losses[i]));
    }
}

/* The text has the first loss, and the report has all. */
void operation_fail_for_losses(struct operation *operation)
{
    struct view first = operation->losses.count > 0 ? operation->losses.items[0]
                                                    : VIEW_LITERAL("objects are lost.");
    first.length -= first.length > 0; /* its full stop */
    operation->is_lossy = true;
    store_fail(&operation->error, STATUS_CORRUPT, "%s: %.*s",
               operation->type == OPERATION_RESTORE_CLUSTER
                   ? "only ottla.restore.accept.loss=true accepts its losses"
                   : "it is not complete",
               VIEW_PRINT(first));
}

/* The node retries a failed operation of its own, so that report repeats. */
static void log_report(const struct operation *operation, const struct losses *lines)
{
    bool repeats = operation->type >= OPERATION_CLEANUP && operation->error.text[0] != '\0';
    const char *name = types[operation->type].name;
    for (int32_t i = 0; i < lines->count; i++) {
        struct store_error line;
        store_fail(&line, STATUS_CORRUPT, "%.*s", VIEW_PRINT(lines->items[i]));
        if (repeats && !operation->verification.is_damaged) {
            problem_note(PROBLEM_BACKUP_REPORT, ABOUT(.subject = lines->items[i]),
                         "Report of backup operation %s: %s", name, line.text);
        } else {
            log_warn("backup", "Report of backup operation %s: %s", name, line.text);
        }
    }
}

void operation_end(struct operation *operation)
{
    struct backups *backups = operation->backups;
    bool is_listed = operation->type < OPERATION_CLEANUP;
    uint64_t now_ms = clock_monotonic_ms();
    assert(backups->is_running && next_in(&backups->queue, NULL) == operation);
    backups->is_running = false;
    bool has_failed = operation->error.text[0] != '\0';
    if (!operation->is_dry_run) {
        log_report(operation, &operation->losses);
        log_report(operation, &operation->notes);
    }
    if (has_failed && !backups->broker->closing) {
        if (operation->type == OPERATION_VERIFY_SLICE && !operation->is_lossy) {
            backups->verify_ms = now_ms + VERIFY_RETRY_MS;
        }
        if (!operation->is_dry_run) {
            const char *goal = types[operation->type].goal;
            problem_note(PROBLEM_BACKUP_FAILING, ABOUT(.subject = view_text(goal)),
                         "Cannot %s: %s.", goal, operation->error.text);
        }
        backups->retry_ms = now_ms + (is_listed && operation->is_lossy ? 0 : RETRY_MS);
        backups->broker->remote->failed_backups += operation->type == OPERATION_CREATE;
        if (operation->type == OPERATION_CLEANUP) {
            backups->cleanup_ms =
                now_ms + (uint64_t)config_long(backups->broker->config,
                                               CONFIG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS);
        }
    }
    release(operation);
    if (!is_listed) {
        destroy(operation);
        return;
    }
    list_push_back(&backups->recent, &operation->link);
    if (count_in(&backups->recent, NULL) > MAX_LISTED) {
        destroy(container_of(list_pop_front(&backups->recent), struct operation, link));
    }
}

static void resume(struct operation *operation)
{
    const struct broker *broker = operation->backups->broker;
    assert(operation->next != NULL);
    if (operation->next != operation_end &&
        (!backups_is_controller(broker) ||
         raft_term(group_raft(broker->metadata->group)) != (uint64_t)operation->epoch)) {
        store_fail(&operation->error, STATUS_CLOSED, "the active controller has changed");
    }
    if (operation->error.text[0] != '\0') {
        operation_end(operation);
    } else {
        operation->next(operation);
    }
}

static void job_done(struct remote_job *job, enum status status)
{
    struct operation *operation = container_of(job, struct operation, job);
    if (status != STATUS_OK) {
        store_fail(&operation->error, status, "%s",
                   job->error.text[0] != '\0' ? job->error.text : status_text(status));
    }
    if (operation->summary.name.text[0] != '\0') {
        operation->backup = operation->summary.name;
    }
    resume(operation);
}

void operation_job(struct operation *operation, enum status (*run)(struct remote_job *job),
                   void (*next)(struct operation *operation))
{
    enum store_state state = operation->backups->check.state;
    operation->next = next;
    operation->owns_folder = operation->type != OPERATION_RESTORE_CLUSTER &&
                             !uuid_is_zero(operation->summary.store_id) &&
                             (state == STORE_SAME || state == STORE_MISSING);
    operation->job = (struct remote_job){REMOTE_CONTROL, run, job_done, .is_quiet = true};
    remote_job_submit(operation->round.shard, &operation->job);
}

static void write_nothing(struct metadata_command *command, struct image *image,
                          struct record_list *records)
{
    (void)command, (void)image, (void)records;
}

static void command_done(struct metadata_command *command, int16_t error)
{
    struct operation *operation = container_of(command, struct operation, command);
    if (error != KAFKA_NONE) {
        store_fail(&operation->error, STATUS_IO, "the metadata change failed with %s",
                   kafka_error_name(error));
    }
    resume(operation);
}

void operation_command(struct operation *operation,
                       void (*run)(struct metadata_command *command, struct image *image,
                                   struct record_list *records),
                       void (*next)(struct operation *operation))
{
    operation->next = next;
    operation->command =
        (struct metadata_command){.run = run != NULL ? run : write_nothing, .done = command_done};
    metadata_submit(operation->round.shard, &operation->command);
}

static void round_done(struct round *round)
{
    resume(container_of(round, struct operation, round));
}

void operation_round(struct operation *operation, void (*next)(struct operation *operation))
{
    operation->next = next;
    operation->round.request.backup = view_text(operation->backup.text);
    operation->round.request.is_full = operation->is_full;
    round_send(&operation->round);
}

static void timer_due(struct shard_timer *timer)
{
    resume(container_of(timer, struct operation, timer));
}

void operation_wait(struct operation *operation, uint64_t wait_ms,
                    void (*next)(struct operation *operation))
{
    operation->next = next;
    shard_timer_set(operation->round.shard, &operation->timer, wait_ms);
}

/* Only the cluster that has the folder's history may change the folder. */
static void begin(struct operation *operation)
{
    enum operation_type type = operation->type;
    bool only_reads = type == OPERATION_VERIFY || type == OPERATION_RESTORE;
    operation->summary.adopted_ms = store_adopted_ms(backups_image(operation->backups));
    if (type == OPERATION_RESTORE_CLUSTER || operation_store(operation) == NULL ||
        uuid_is_zero(operation->summary.store_id)) {
        types[type].start(operation);
    } else {
        operation_check_store(
            operation, only_reads || type == OPERATION_ADOPT ? STORE_NEED_STATE : STORE_NEED_SAME,
            types[type].start);
    }
}

struct operation *operation_add(struct backups *backups, enum operation_type type)
{
    struct operation *operation = memory_new(sizeof *operation);
    /* Another shard may have begun the shutdown since the caller's check. */
    assert(backups_is_controller(backups->broker) || backups->broker->closing);
    *operation = (struct operation){
        .backups = backups,
        .type = type,
        .epoch = (int32_t)raft_term(group_raft(backups->broker->metadata->group)),
        .next = begin,
        .timer.run = timer_due,
        .round = {&backups->broker->shards[0], .done = round_done,
                  .defaults = &operation->defaults},
        .losses = {&operation->report},
        .notes = {&operation->report},
        .defaults = {&operation->arena}};
    arena_init(&operation->report, SIZE_MAX / 2);
    arena_init(&operation->arena, SIZE_MAX / 2);
    list_push_back(&backups->queue, &operation->link);
    return operation;
}

void operations_run(struct backups *backups)
{
    struct operation *operation = next_in(&backups->queue, NULL);
    if (operation == NULL || backups->is_running) {
        return;
    }
    struct uuid lineage = backups_read_id(backups_image(backups), LINEAGE_KEY);
    operation->summary.store_id = backups_read_id(backups_image(backups), STORE_ID_KEY);
    operation->summary.lineage = uuid_is_zero(lineage) ? operation->summary.store_id : lineage;
    backup_name_parse(backups_read(backups_image(backups), PARENT_KEY), &operation->summary.parent);
    operation->is_restoring = restore_is_running(backups_image(backups));
    backups->is_running = true;
    resume(operation);
}

void operations_free(struct backups *backups)
{
    list_append_all(&backups->queue, &backups->recent);
    for (struct operation *at = next_in(&backups->queue, NULL); at != NULL;) {
        struct operation *next = next_in(&backups->queue, at);
        release(at);
        destroy(at);
        at = next;
    }
}

static bool is_topic_name(struct view name)
{
    struct arena arena;
    struct view why;
    arena_init(&arena, SIZE_MAX / 2);
    bool is_valid = topic_name_check(name, &arena, &why) == STATUS_OK && !topic_is_internal(name) &&
                    !view_is(name, TOPIC_CLUSTER_METADATA);
    arena_free(&arena);
    return is_valid;
}

static const char *restore_fault(const struct image *image,
                                 const struct start_backup_operation_request *request)
{
    const struct topic_image *topic = image_topic(image, request->new_name);
    if (request->folder.length > 0 &&
        !object_name_is_valid(object_name("%.*s", VIEW_PRINT(request->folder)).text)) {
        return "That is not the folder of a topic.";
    }
    /* The losses of a running restore can be accepted for an internal topic too. */
    if (topic != NULL && topic_image_settings(topic)->is_restoring &&
        view_equal(request->topic, request->new_name)) {
        return NULL;
    }
    return is_topic_name(request->topic) && is_topic_name(request->new_name)
               ? NULL
               : "The name of the topic is invalid, or is that of an internal topic.";
}

static const char *request_fault(const struct broker *broker,
                                 const struct start_backup_operation_request *request,
                                 enum operation_type type, struct backup_name *backup)
{
    /* A cluster with only ottla.restore.url can still accept the losses of its restore. */
    bool needs_store = type != OPERATION_RESTORE || !request->accepts_loss;
    if (broker->remote == NULL || (broker->remote->store == NULL && needs_store)) {
        return "Backups need ottla.remote.url on all brokers and controllers.";
    }
    if (type == OPERATION_CLEANUP || uuid_is_zero(request->id)) {
        return "The operation is unknown or has no id.";
    }
    if (!backup_name_parse(request->backup, backup) &&
        (request->backup.length > 0 || type == OPERATION_DELETE)) {
        return "That is not the name of a backup; see ottla backup list.";
    }
    if (count_in(&broker->remote->backups->queue, NULL) >= MAX_LISTED) {
        return "Too many operations are queued.";
    }
    return type == OPERATION_RESTORE ? restore_fault(broker->metadata->image, request) : NULL;
}

const char *backups_start(struct broker *broker,
                          const struct start_backup_operation_request *request)
{
    enum operation_type type = OPERATION_CREATE;
    struct backup_name backup;
    while (type < OPERATION_CLEANUP && !view_is(request->operation, types[type].name)) {
        type++;
    }
    type = view_is(request->operation, RESTORE_V2) ? OPERATION_RESTORE : type;
    const char *fault = request_fault(broker, request, type, &backup);
    if (fault != NULL) {
        return fault;
    }
    struct backups *backups = broker->remote->backups;
    if (count_in(&backups->queue, &request->id) + count_in(&backups->recent, &request->id) == 0) {
        if (type == OPERATION_CREATE && !broker->remote->has_folder) {
            operation_add(backups, OPERATION_CLAIM);
        }
        struct operation *operation = operation_add(backups, type);
        operation->id = request->id;
        operation->backup = backup;
        operation->is_full = request->is_full;
        operation->no_expiry = request->no_expiry;
        operation->accepts_loss = request->accepts_loss;
        if (type == OPERATION_RESTORE) {
            operation->is_dry_run = request->is_dry_run;
            operation->pause = arena_copy(&operation->arena, request->pause);
            operation->to_last_upload = request->to_last_upload;
            operation->wants_offsets = request->wants_offsets;
            if (request->folder.length > 0) {
                operation->folder = object_name("%.*s", VIEW_PRINT(request->folder));
            }
            snprintf(operation->topic, sizeof operation->topic, "%.*s", VIEW_PRINT(request->topic));
            snprintf(operation->new_name, sizeof operation->new_name, "%.*s",
                     VIEW_PRINT(request->new_name));
        }
        operations_run(backups);
    }
    return NULL;
}

static void describe_all(const struct list *list, bool is_done, struct uuid offsets_of,
                         struct describe_backup_operations_response *response)
{
    for (struct operation *at = NULL; (at = next_in(list, at)) != NULL;) {
        if (at->type >= OPERATION_CLEANUP) {
            continue;
        }
        assert(response->operations_count <= 2 * MAX_LISTED);
        struct describe_backup_operations_response_operation *row =
            &response->operations[response->operations_count++];
        *row = (struct describe_backup_operations_response_operation){
            .id = at->id,
            .operation = view_text(at->is_dry_run ? "dry-run" : types[at->type].name),
            .backup = view_text(at->backup.text),
            .is_done = is_done,
            .done_bytes = at->done_bytes,
            .error = view_text(is_done ? at->error.text : at->round.problem.text)};
        if (restore_is_cancelled(at)) {
            row->error = VIEW_LITERAL("it was cancelled, because the topic was deleted");
        }
        if (is_done) {
            row->is_lossy = at->is_lossy;
            row->losses = at->losses.items;
            row->losses_count = at->losses.count;
            row->notes = at->notes.items;
            row->notes_count = at->notes.count;
        }
        if (is_done && uuid_equal(at->id, offsets_of)) {
            response->offsets = (void *)at->offsets.data;
            response->offsets_count = (int32_t)(at->offsets.length / sizeof *response->offsets);
        }
    }
}

void backups_describe(struct broker *broker,
                      const struct describe_backup_operations_request *request, struct arena *arena,
                      struct describe_backup_operations_response *response)
{
    if (broker->remote != NULL) {
        response->operations =
            arena_take(arena, (size_t)2 * MAX_LISTED + 1, sizeof *response->operations);
        describe_all(&broker->remote->backups->recent, true, request->offsets_of, response);
        describe_all(&broker->remote->backups->queue, false, request->offsets_of, response);
        restore_watch_describe(broker->remote->backups, arena, response);
    }
}
