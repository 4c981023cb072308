/* An event loop: mail from other threads wakes it through an eventfd, deferred tasks run at the end
 * of each batch of callbacks. Fails only when the system has no descriptors or threads left. */
#include "broker/net/shard.h"

#include <assert.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "base/list_each.h"
#include "base/log.h"
#include "base/memory_cache.h"
#include "io/threads.h"
#include "io/work_watch.h"

/* The messages that the calling thread holds back, by the number of their shard. */
static _Thread_local struct {
    bool is_open;
    struct broker *broker;
    int count;
    uint8_t numbers[SHARDS_MAX]; /* of the batches that are not empty */
    struct mail_batch batches[SHARDS_MAX];
} outbox;

_Static_assert(SHARDS_MAX <= UINT8_MAX + 1, "a shard's number fits a byte");

static void wake(struct shard *shard)
{
    if (atomic_exchange(&shard->asleep, false)) {
        uint64_t one = 1;
        ssize_t written = write(shard->wake_fd, &one, sizeof one);
        assert(written == (ssize_t)sizeof one);
    }
}

static void flush_outbox(void)
{
    for (int i = 0; i < outbox.count; i++) {
        struct shard *shard = &outbox.broker->shards[outbox.numbers[i]];
        mailbox_push_batch(&shard->mailbox, &outbox.batches[shard->number]);
        wake(shard);
    }
    outbox.count = 0;
}

/* Every request asks, so it reads the coarse clock, which costs a fraction of the exact one. */
bool shard_slice_is_over(struct shard *shard)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    uint64_t now_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    if (shard->slice_end_ms == 0) {
        shard->slice_end_ms = now_ms + SHARD_SLICE_MS;
    }
    return now_ms >= shard->slice_end_ms && !shard->stopping;
}

static void run_slice(struct shard *shard, struct list *tasks)
{
    shard->slice_end_ms = 0;
    while (!list_is_empty(tasks) && !shard_slice_is_over(shard)) {
        struct list_link *link = list_pop_front(tasks);
        struct shard_task *task = container_of(link, struct shard_task, link);
        work_watch_name("a task");
        task->run(task);
    }
}

static void run_deferred(struct shard *shard)
{
    shard->slice_end_ms = 0;
    LIST_DRAIN(struct shard_task, task, &shard->after, link) {
        work_watch_name("a task");
        task->run(task);
    }
}

/* One step of each long task. */
static void run_background(struct shard *shard)
{
    struct list steps;
    list_init(&steps);
    shard->slice_end_ms = 0;
    list_append_all(&steps, &shard->background);
    LIST_DRAIN(struct shard_task, task, &steps, link) {
        work_watch_name("a task");
        task->run(task);
    }
}

static bool run_mail(struct shard *shard)
{
    struct mail *mail = mailbox_drain(&shard->mailbox);
    bool any = mail != NULL;
    shard->slice_end_ms = 0;
    while (mail != NULL) {
        struct mail *next = mail->next;
        shard->work++;
        shard->counters.messages++;
        work_watch_name("a message of another thread");
        mail->run(shard, mail);
        mail = next;
    }
    return any;
}

/* Edge triggered: each write wakes once, and nobody has to read the counter. */
static void woken(evutil_socket_t fd, short what, void *argument)
{
    (void)fd;
    (void)what;
    (void)argument;
}

static void arm_tick(struct shard *shard, bool slow)
{
    struct timeval every = {.tv_usec = (slow ? SHARD_IDLE_MS : SHARD_TICK_MS) * 1000};
    shard->slow_ticks = slow;
    event_add(shard->tick_event, &every);
}

static void tick_due(evutil_socket_t fd, short what, void *argument)
{
    (void)fd;
    (void)what;
    struct shard *shard = argument;
    bool idle = shard->work == shard->work_at_tick && !shard->keeps_time;
    shard->work_at_tick = shard->work;
    work_watch_name("periodic checks");
    shard->tick(shard);
    work_watch_name("the network");
    idle = idle && !shard->keeps_time; /* the tick may have woken somebody */
    if (idle != shard->slow_ticks) {
        arm_tick(shard, idle);
    }
}

enum status shard_open(struct shard *shard, int number, struct broker *broker,
                       void (*tick)(struct shard *shard))
{
    assert(tick != NULL);
    *shard = (struct shard){.number = number, .broker = broker, .tick = tick, .wake_fd = -1};
    list_init(&shard->after);
    list_init(&shard->background);
    list_init(&shard->postponed);
    list_init(&shard->queued);
    shard->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (shard->wake_fd < 0) {
        return STATUS_IO;
    }
    struct event_config *config = event_config_new();
    event_config_set_flag(config, EVENT_BASE_FLAG_NOLOCK);
    shard->base = event_base_new_with_config(config);
    event_config_free(config);
    if (shard->base == NULL) {
        close(shard->wake_fd);
        return STATUS_IO;
    }
    shard->wake_event = event_new(shard->base, shard->wake_fd, EV_READ | EV_PERSIST | EV_ET,
                                  woken, shard);
    shard->tick_event = event_new(shard->base, -1, EV_PERSIST, tick_due, shard);
    event_add(shard->wake_event, NULL);
    arm_tick(shard, false);
    return STATUS_OK;
}

/* Waits for events, unless there is something to do already. `asleep` is set before the mailbox is
 * looked at, and a sender looks at `asleep` after its mail is in: one of the two sees the other. */
static void wait_for_events(struct shard *shard)
{
    bool busy = !list_is_empty(&shard->background) || shard_has_waiting_work(shard);
    shard->slice_end_ms = 0;
    atomic_store(&shard->asleep, true);
    bool mail = atomic_load(&shard->mailbox.newest) != NULL;
    /* Without EVLOOP_ONCE, the loop would go on for as long as any socket stays readable. */
    event_base_loop(shard->base, EVLOOP_ONCE | (busy || mail ? EVLOOP_NONBLOCK : 0));
    atomic_store(&shard->asleep, false);
}

static void *shard_main(void *argument)
{
    struct shard *shard = argument;
    memory_cache_start();
    shard_batch_begin();
    work_watch_start("shard");
    while (!shard->stopping) {
        atomic_store_explicit(&shard->health.loop, LOOP_TURNED, memory_order_relaxed);
        work_watch_name("the network");
        wait_for_events(shard);
        run_mail(shard);
        run_slice(shard, &shard->postponed);
        run_slice(shard, &shard->queued);
        flush_outbox();
        run_deferred(shard);
        flush_outbox();
        if (shard->slow_ticks && shard->work != shard->work_at_tick) {
            arm_tick(shard, false);
        }
        if (!list_is_empty(&shard->background)) {
            run_background(shard);
            run_deferred(shard);
            flush_outbox();
        }
        work_watch_end();
    }
    atomic_store(&shard->health.loop, LOOP_STOPPED);
    shard_batch_end();
    memory_cache_stop();
    return NULL;
}

bool shard_has_turned(struct shard *shard)
{
    enum loop_state state = LOOP_TURNED;
    if (atomic_compare_exchange_strong(&shard->health.loop, &state, LOOP_PROBED) ||
        state == LOOP_STOPPED) {
        return true;
    }
    wake(shard);
    return false;
}

enum status shard_start(struct shard *shard)
{
    assert(!shard->started);
    shard->started = true;
    if (!thread_start(&shard->thread, 0, shard_main, shard)) {
        shard->started = false;
        return STATUS_IO;
    }
    char name[16];
    snprintf(name, sizeof name, "shard-%d", shard->number);
    pthread_setname_np(shard->thread, name);
    return STATUS_OK;
}

void shard_post(struct shard *shard, struct mail *mail)
{
    flush_outbox();
    mailbox_push(&shard->mailbox, mail);
    wake(shard);
}

void shard_post_batched(struct shard *shard, struct mail *mail)
{
    if (!outbox.is_open) {
        shard_post(shard, mail);
        return;
    }
    assert(outbox.count == 0 || outbox.broker == shard->broker);
    outbox.broker = shard->broker;
    if (outbox.batches[shard->number].newest == NULL) {
        outbox.numbers[outbox.count++] = (uint8_t)shard->number;
    }
    mail_batch_add(&outbox.batches[shard->number], mail);
}

void shard_batch_begin(void)
{
    assert(!outbox.is_open);
    outbox.is_open = true;
}

void shard_batch_end(void)
{
    assert(outbox.is_open);
    flush_outbox();
    outbox.is_open = false;
}

void shard_defer(struct shard *shard, struct shard_task *task)
{
    assert(task->run != NULL);
    list_push_back_once(&shard->after, &task->link);
}

void shard_background(struct shard *shard, struct shard_task *task)
{
    assert(task->run != NULL);
    list_push_back_once(&shard->background, &task->link);
}

void shard_keep_time(struct shard *shard, bool on)
{
    shard->keeps_time = on;
    if (on && shard->slow_ticks) {
        arm_tick(shard, false);
    }
}

static void timer_due(evutil_socket_t fd, short what, void *argument)
{
    (void)fd;
    (void)what;
    struct shard_timer *timer = argument;
    assert(timer->set);
    timer->set = false;
    work_watch_name("a timer");
    timer->run(timer);
    work_watch_name("the network");
}

void shard_timer_set(struct shard *shard, struct shard_timer *timer, uint64_t wait_ms)
{
    assert(timer->run != NULL);
    shard_timer_stop(timer);
    timer->shard = shard;
    timer->set = true;
    struct timeval wait = {.tv_sec = (time_t)(wait_ms / 1000),
                           .tv_usec = (suseconds_t)(wait_ms % 1000 * 1000)};
    event_assign(&timer->event, shard->base, -1, 0, timer_due, timer);
    event_add(&timer->event, &wait);
}

void shard_timer_stop(struct shard_timer *timer)
{
    assert(!timer->set || timer->shard != NULL);
    if (timer->set) {
        timer->set = false;
        event_del(&timer->event);
    }
}

void shard_stop(struct shard *shard)
{
    shard->stopping = true;
    event_base_loopbreak(shard->base);
}

void shard_join(struct shard *shard)
{
    if (shard->started) {
        pthread_join(shard->thread, NULL);
        shard->started = false;
    }
}

bool shard_run_pending(struct shard *shard)
{
    assert(!shard->started);
    bool any = shard->base != NULL && (run_mail(shard) || !list_is_empty(&shard->after) ||
                                       shard_has_waiting_work(shard));
    if (any) {
        run_slice(shard, &shard->postponed);
        run_slice(shard, &shard->queued);
        run_deferred(shard);
    }
    return any;
}

void shard_close(struct shard *shard)
{
    assert(!shard->started);
    event_free(shard->wake_event);
    event_free(shard->tick_event);
    event_base_free(shard->base);
    close(shard->wake_fd);
}
