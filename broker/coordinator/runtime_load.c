/* Creates a partition's machine, replays the log into it, and destroys it. */
#include <assert.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/planted.h"
#include "broker/coordinator/hosted.h"
#include "broker/replica/machine.h"
#include "broker/replica/read.h"
#include "broker/replica/status.h"
#include "io/problems.h"
#include "io/work_watch.h"
#include "protocol/records.h"

enum { LOAD_STEP_BYTES = 256 * 1024, RESTART_MS = 20 };
enum { CONTROL_KEY_BYTES = 4, CONTROL_TYPE_ABORT = 0, CONTROL_TYPE_COMMIT = 1 };

static void reload(struct shard_timer *timer)
{
    struct hosted *hosted = container_of(timer, struct hosted, reload);
    assert(hosted->machine == NULL && partition_place(hosted->partition).leads);
    if (hosted->appends > 0) {
        shard_timer_set(hosted->shard, timer, RESTART_MS);
        return;
    }
    hosted->state = HOSTED_IDLE;
    hosted_start(hosted);
}

static void reload_after(struct hosted *hosted, uint64_t wait_ms)
{
    hosted->reload.run = reload;
    shard_timer_set(hosted->shard, &hosted->reload, wait_ms);
}

static void load_failed(struct hosted *hosted, enum status status)
{
    const struct partition_place place = partition_place(hosted->partition);
    assert(status != STATUS_OK && hosted->state == HOSTED_LOADING);
    hosted_stop(hosted);
    problem_hold(PROBLEM_COORDINATOR_LOAD, ABOUT(hosted, view_text(hosted->type->topic)),
                 "Cannot load %s-%d: %s. Its %s are unavailable on this broker.",
                 hosted->type->topic, place.number, status_text(status), hosted->type->subjects);
    bool is_repairable = status == STATUS_CORRUPT && group_is_replicated(place.group);
    bool is_transient = status == STATUS_IO || status == STATUS_NO_FILES;
    if ((is_transient || is_repairable) && !planted(PLANT_UNREAD_STAYS)) {
        reload_after(hosted, OFFLINE_RETRY_MS);
        unread_log(place.group, status);
    }
}

static void replay_control(struct hosted *hosted, int64_t producer_id, struct view key)
{
    int type = key.length >= CONTROL_KEY_BYTES ? load_be16(key.data + 2) : -1;
    if (hosted->type->marker != NULL &&
        (type == CONTROL_TYPE_ABORT || type == CONTROL_TYPE_COMMIT)) {
        hosted->type->marker(hosted->machine, producer_id, type == CONTROL_TYPE_COMMIT);
    }
}

static void replay(void *context, const struct batch_header *header, const struct record *record)
{
    struct hosted *hosted = context;
    bool is_last =
        batch_last_offset(header) + 1 == replica_end(hosted->partition, READ_UNCOMMITTED);
    if (planted(PLANT_LOAD_LACKS_LAST) && is_last) {
        return;
    }
    int64_t producer_id = batch_has(header, BATCH_TRANSACTIONAL) ? header->producer_id : -1;
    if (batch_has(header, BATCH_CONTROL)) {
        replay_control(hosted, producer_id, record->key);
    } else {
        hosted->type->replay(hosted->machine, producer_id, record->key, record->value);
    }
}

static void range_loaded(struct log_prefetch *prefetch)
{
    struct hosted *hosted = container_of(prefetch, struct hosted, prefetch);
    assert(hosted->state == HOSTED_LOADING);
    shard_background(hosted->shard, &hosted->load);
}

static void load_step(struct shard_task *task)
{
    work_watch_name("loading a coordinator");
    struct hosted *hosted = container_of(task, struct hosted, load);
    assert(hosted->state == HOSTED_LOADING);
    partition_prefetch_begin(hosted->partition, &hosted->prefetch, range_loaded);
    enum status status = log_reader_step(&hosted->reader, LOAD_STEP_BYTES);
    if (log_prefetch_submit(&hosted->prefetch)) {
        return;
    }
    if (status == STATUS_OK) {
        shard_background(hosted->shard, &hosted->load);
    } else if (status != STATUS_NOT_FOUND) {
        load_failed(hosted, status);
    } else {
        log_reader_free(&hosted->reader);
        int64_t now_ms = hosted_begin_event(hosted);
        hosted->state = HOSTED_READY;
        problem_clear(PROBLEM_COORDINATOR_LOAD, hosted);
        hosted->type->loaded(hosted->machine, now_ms);
        hosted_end_event(hosted);
        if (hosted->type->has_memory_share) {
            client_memory_loaded(hosted->shard, hosted->type->memory_kind);
        }
        hosted_tails_changed(hosted, NULL);
    }
}

void hosted_start(struct hosted *hosted)
{
    assert(hosted->state == HOSTED_IDLE && hosted->machine == NULL);
    hosted->state = HOSTED_LOADING;
    hosted->appended_batch_id = 0;
    hosted->committed_batch_id = 0;
    hosted->has_failed = false;
    hosted->barrier = (struct metadata_barrier){0};
    hosted->machine = hosted->type->create(hosted);
    log_reader_start(&hosted->reader, partition_log_of(hosted->partition), replay, hosted);
    hosted->reader.reads_control = true;
    hosted->load.run = load_step;
    shard_background(hosted->shard, &hosted->load);
}

static void cancel(struct shard_task *task)
{
    list_unlink(&task->link);
}

void hosted_stop(struct hosted *hosted)
{
    shard_timer_stop(&hosted->reload);
    problem_clear(PROBLEM_COORDINATOR_LOAD, hosted);
    if (hosted->state == HOSTED_LOADING) {
        log_reader_free(&hosted->reader);
        log_prefetch_cancel(&hosted->prefetch);
    }
    cancel(&hosted->load);
    cancel(&hosted->flush);
    /* The machine's last responses may cause new calls, which must not reach it. */
    void *machine = hosted->machine;
    hosted->machine = NULL;
    hosted->state = HOSTED_IDLE;
    hosted->generation++;
    if (machine != NULL) {
        hosted->type->destroy(machine);
        known_tails_forget(&hosted->reported);
        coordinators_count_memory(hosted->shard);
    }
}

void hosted_restart(struct hosted *hosted)
{
    assert(hosted->state == HOSTED_READY && hosted->has_failed);
    hosted_stop(hosted);
    if (partition_place(hosted->partition).leads) {
        hosted->state = HOSTED_RESTARTING;
        reload_after(hosted, RESTART_MS);
    }
}

void hosted_release(struct hosted *hosted)
{
    if (hosted->is_closed && hosted->appends == 0) {
        assert(hosted->machine == NULL);
        free(hosted);
    }
}
