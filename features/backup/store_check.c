/* The check runs beside the operations, so a long backup does not pause the history. A new active
 * controller waits one period for its first token: a running cluster is then ahead of any copy. */
#include "features/backup/store_check.h"

#include <assert.h>

#include "base/log.h"
#include "features/backup/state.h"
#include "broker/quorum/metadata_state.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/random.h"

enum { RETRY_MS = 1000, MIN_ADVANCE_MS = 1000, TIMEOUTS_TO_FAIL = 4 };

static const char *const problems[] = {
    [STORE_FORKED] =
        "has a history that this cluster lacks, so these disks are a copy or were rolled back. "
        "Give a copy another ottla.remote.url. If no other cluster uses the folder",
    [STORE_OLDER] = "lacks this cluster's recent history, so the store is a copy or was rolled "
                    "back. To use it anyway",
    [STORE_MISSING] =
        "has no valid " LAYOUT_MARKER ". This is not the cluster's store: all nodes need the same "
        "bucket or shared directory. If it replaces a lost store",
};

static void submit(struct backups *backups, bool writes);

static uint64_t interval_ms(const struct backups *backups)
{
    return (uint64_t)config_long(backups->broker->config,
                                 CONFIG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS);
}

static void schedule_advance(struct backups *backups)
{
    uint64_t wait_ms = interval_ms(backups);
    backups->check.advance_ms =
        clock_monotonic_ms() + (wait_ms > MIN_ADVANCE_MS ? wait_ms : MIN_ADVANCE_MS);
    backups->check.uploaded_bytes = backups->broker->remote->bytes[REMOTE_COPY];
}

/* Before there is a folder, a listing shows a wrong bucket or credential. */
static enum status run_check(struct remote_job *job)
{
    struct backups *backups = container_of(job, struct backups, check.job);
    struct store_check *check = &backups->check;
    struct buffer names = {0};
    enum status status =
        check->has_folder ? store_marker_read(job, backups->broker->cluster_id, &check->has_marker)
                          : object_list(job->node->store, LAYOUT_ROOT, &names, &job->error);
    buffer_free(&names);
    return status == STATUS_OK && check->has_marker
               ? store_history_sync(job->node->store, job->node->folder.text, &check->cursor,
                                    check->added, &check->found, &job->error)
               : status;
}

/* `is_final`: the failure is not transient. */
static void finish(struct backups *backups, const struct store_error *error, bool is_final)
{
    struct store_check *check = &backups->check;
    struct operation *waiter = check->waiter;
    uint64_t now_ms = clock_monotonic_ms();
    uint64_t wait_ms = interval_ms(backups);
    assert(check->is_running);
    check->is_running = false;
    check->due_ms = now_ms + (error != NULL && wait_ms > RETRY_MS ? RETRY_MS : wait_ms);
    if (!check->is_for_waiter || backups->broker->closing) {
        return;
    }
    if (error != NULL && !is_final && now_ms < check->deadline_ms) {
        waiter->round.problem = *error;
        return;
    }
    if (error != NULL && (!is_final || check->need != STORE_NEED_STATE)) {
        waiter->error = *error;
    }
    check->waiter = NULL;
    check->is_for_waiter = false;
    operation_wait(waiter, 0, waiter->next);
}

static void record_token(struct metadata_command *command, struct image *image,
                         struct record_list *records)
{
    struct store_check *check = container_of(command, struct store_check, command);
    struct history_token stored = check->newest;
    check->has_advanced = history_token_equal(store_history_of(image).current, stored);
    if (check->is_for_waiter && check->need == STORE_NEED_ADVANCE && !check->waiter->skips_tiers &&
        store_is_adopting(image)) {
        store_record_adopting(records, false);
    }
    if (check->has_advanced) {
        store_history_record(records,
                             &(struct store_history){{stored.number + 1, random_uuid()}, stored});
    }
}

static void token_committed(struct metadata_command *command, int16_t code)
{
    struct backups *backups = container_of(command, struct backups, check.command);
    struct store_error error;
    if (code != KAFKA_NONE || backups->broker->closing) {
        store_fail(&error, STATUS_IO, "the active controller has changed");
        finish(backups, &error, true);
    } else {
        submit(backups, backups->check.has_advanced);
    }
}

static void advance_or_finish(struct backups *backups)
{
    struct store_check *check = &backups->check;
    bool is_due = (check->is_for_waiter && check->need == STORE_NEED_ADVANCE) ||
                  (check->advance_ms > 0 &&
                   (clock_monotonic_ms() >= check->advance_ms ||
                    check->uploaded_bytes != backups->broker->remote->bytes[REMOTE_COPY]));
    if (backups_is_controller(backups->broker) &&
        !history_token_equal(check->own.current, check->newest)) {
        submit(backups, true);
    } else if (backups_is_controller(backups->broker) && is_due && !check->has_advanced) {
        schedule_advance(backups);
        check->command = (struct metadata_command){.run = record_token, .done = token_committed};
        metadata_submit(&backups->broker->shards[0], &check->command);
    } else {
        finish(backups, NULL, true);
    }
}

static void set_state(struct backups *backups, enum store_state state, struct store_error *error)
{
    struct store_check *check = &backups->check;
    struct remote_node *node = backups->broker->remote;
    if (state == STORE_SAME && !node->is_available) {
        log_info("remote", "The remote store %s is available; this cluster's folder is %s.",
                 node->url, node->folder.text);
    } else if (state != STORE_SAME) {
        store_fail(error, STATUS_INVALID, "the folder %s %s, run `ottla backup adopt --yes`",
                   node->folder.text, problems[state]);
    }
    if (state == STORE_SAME) {
        node->store->home = node->folder.text;
        problem_clear(PROBLEM_STORE_FOREIGN, check);
    } else {
        problem_hold(PROBLEM_STORE_FOREIGN, ABOUT(check, VIEW_LITERAL("folder")),
                     "Remote store %s: %s. This node uploads and removes nothing, and keeps its "
                     "local segments.",
                     node->url, error->text);
    }
    check->state = state;
    check->newest = state == STORE_MISSING ? (struct history_token){0} : check->found;
    node->is_verified = state == STORE_SAME;
    node->is_available = state == STORE_SAME;
}

static void checked(struct remote_job *job, enum status status)
{
    struct backups *backups = container_of(job, struct backups, check.job);
    struct store_check *check = &backups->check;
    if (status != STATUS_OK || !check->has_folder || backups->broker->closing) {
        job->node->is_available = false;
        finish(backups, status != STATUS_OK ? &job->error : NULL, false);
        return;
    }
    enum store_state state =
        check->has_marker ? store_history_compare(&check->own, check->found) : STORE_MISSING;
    bool has_changed =
        !history_token_equal(check->own.current, store_history_of(backups_image(backups)).current);
    if (has_changed && (state != STORE_SAME || backups_is_controller(backups->broker))) {
        submit(backups, false);
        return;
    }
    /* The folder is also ahead of late metadata, such as a deposed controller's. */
    if (state == STORE_FORKED &&
        !metadata_barrier_pass(&backups->broker->shards[0], &check->barrier)) {
        job->node->is_verified = false;
        check->awaits_barrier = true;
        return;
    }
    set_state(backups, state, &job->error);
    if (state == STORE_SAME) {
        advance_or_finish(backups);
    } else {
        finish(backups, &job->error, true);
    }
}

static void submit(struct backups *backups, bool writes)
{
    struct store_check *check = &backups->check;
    assert(check->is_running);
    backups->broker->remote->adopted_ms = store_adopted_ms(backups_image(backups));
    backups->broker->remote->is_adopting = store_is_adopting(backups_image(backups));
    check->has_folder = backups->broker->remote->has_folder;
    check->own = store_history_of(backups_image(backups));
    check->cursor.number = check->own.previous.number;
    check->added = writes ? check->own.current : (struct history_token){0};
    check->barrier = (struct metadata_barrier){0};
    check->job = (struct remote_job){REMOTE_CONTROL, run_check, checked};
    remote_job_submit(&backups->broker->shards[0], &check->job);
}

void store_check_tick(struct backups *backups, uint64_t now_ms)
{
    struct store_check *check = &backups->check;
    struct remote_node *node = backups->broker->remote;
    if (node->store == NULL) {
        return;
    }
    if (check->awaits_barrier) {
        check->awaits_barrier = false;
        checked(&check->job, STATUS_OK);
    }
    struct uuid id =
        node->has_folder ? (struct uuid){0} : backups_read_id(backups_image(backups), STORE_ID_KEY);
    if (!uuid_is_zero(id)) {
        node->folder = layout_cluster(id);
        node->has_folder = true;
    }
    if (!backups_is_controller(backups->broker)) {
        check->advance_ms = 0;
    } else if (check->advance_ms == 0) {
        schedule_advance(backups);
    }
    bool has_new_waiter = check->waiter != NULL && !check->is_for_waiter;
    bool is_token_due = check->advance_ms > 0 && now_ms >= check->advance_ms && node->is_available;
    if (!check->is_running && (now_ms >= check->due_ms || has_new_waiter || is_token_due ||
                               check->has_folder != node->has_folder)) {
        check->is_running = true;
        check->is_for_waiter = check->waiter != NULL;
        check->has_advanced = false;
        submit(backups, false);
    }
}

void operation_check_store(struct operation *operation, enum store_need need,
                           void (*next)(struct operation *operation))
{
    struct store_check *check = &operation->backups->check;
    const struct broker *broker = operation->backups->broker;
    assert(check->waiter == NULL && broker->remote->store != NULL);
    operation->next = next;
    check->waiter = operation;
    check->need = need;
    /* A backup outlasts an outage here, as it does while it copies. */
    check->deadline_ms =
        operation->type == OPERATION_CREATE && broker->remote->has_folder
            ? clock_monotonic_ms() +
                  TIMEOUTS_TO_FAIL *
                      (uint64_t)config_int(broker->config, CONFIG_OTTLA_REMOTE_TIMEOUT_MS)
            : 0;
    store_check_tick(operation->backups, clock_monotonic_ms());
}
