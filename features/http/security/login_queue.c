/* The HTTP thread owns the jobs, and lends the worker one at a time. */
#include "features/http/security/login_queue.h"

#include <assert.h>
#include <event2/event.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/memory.h"
#include "features/http/security/known_logins.h"
#include "io/threads.h"

struct job {
    struct list_link link;
    struct login_queue *queue;
    char *user;
    char *secret;
    char address[HTTP_ADDRESS_BYTES];
    struct http_login login;
    struct event *delay; /* null until it has failed */
};

struct login_queue {
    struct login_queue_settings settings;
    struct list waiting;
    struct list delayed;
    struct job *running;      /* null: the worker is idle */
    struct job *_Atomic lent; /* `running` until the worker has finished it */
    struct thread_pool *worker;
    struct known_logins *known; /* the worker's */
    int done_fd;
    struct event *done_event;
};

static enum status verify(struct list_link *link, uint8_t **pages)
{
    struct job *job = container_of(link, struct job, link);
    const struct http_credentials credentials = {job->user, job->secret, .is_over_http = true};
    (void)pages;
    known_logins_verify(job->queue->known, job->queue->settings.sasl, &credentials, &job->login);
    return STATUS_OK;
}

static void hand_back(struct list_link *link, enum status status)
{
    struct login_queue *queue = container_of(link, struct job, link)->queue;
    (void)status; /* not OK only when the queue closes, which drops the job */
    atomic_store(&queue->lent, NULL);
    eventfd_write(queue->done_fd, 1);
}

static void job_free(struct job *job)
{
    list_unlink(&job->link);
    if (job->delay != NULL) {
        event_free(job->delay);
    }
    explicit_bzero(job->secret, strlen(job->secret));
    free(job->secret);
    free(job->user);
    http_login_free(&job->login);
    free(job);
}

/* With `connections` null, all jobs; else those whose connection has closed. */
static void drop_jobs(struct list *jobs, struct http_connections *connections)
{
    struct list_link *next;
    for (struct list_link *link = list_first(jobs); link != NULL; link = next) {
        struct job *job = container_of(link, struct job, link);
        next = list_next(jobs, link);
        if (connections == NULL || !http_request_is_parked(connections, job)) {
            job_free(job);
        }
    }
}

static void run_next(struct login_queue *queue)
{
    drop_jobs(&queue->waiting, queue->settings.connections);
    drop_jobs(&queue->delayed, queue->settings.connections);
    if (queue->running == NULL && !list_is_empty(&queue->waiting)) {
        queue->running = container_of(list_pop_front(&queue->waiting), struct job, link);
        atomic_store(&queue->lent, queue->running);
        if (!thread_pool_submit(queue->worker, &queue->running->link, 1, false)) {
            hand_back(&queue->running->link, verify(&queue->running->link, NULL));
        }
    }
}

static void finish(evutil_socket_t fd, short what, void *argument)
{
    struct job *job = argument;
    const struct login_queue_settings *settings = &job->queue->settings;
    struct evhttp_request *request = http_request_unpark(settings->connections, job);
    (void)fd;
    (void)what;
    if (request != NULL) {
        settings->done(settings->context, request, &job->login);
    }
    job_free(job);
}

static void worked(evutil_socket_t fd, short what, void *argument)
{
    struct login_queue *queue = argument;
    const struct login_queue_settings *settings = &queue->settings;
    struct job *job = queue->running;
    eventfd_t count;
    if (eventfd_read(fd, &count) != 0) {
        return;
    }
    const struct job *lent = atomic_load(&queue->lent); /* orders the worker's writes */
    assert(job != NULL && lent == NULL && count == 1);
    queue->running = NULL;
    settings->verified(settings->context, job->address, job->user != NULL ? "Basic" : "Bearer",
                       &job->login);
    if (job->login.is_valid) {
        finish(fd, what, job);
    } else {
        const struct timeval delay = {settings->failure_delay_ms / 1000,
                                      (suseconds_t)(settings->failure_delay_ms % 1000) * 1000};
        job->delay = evtimer_new(settings->base, finish, job);
        evtimer_add(job->delay, &delay);
        list_push_back(&queue->delayed, &job->link);
    }
    run_next(queue);
}

struct login_queue *login_queue_new(const struct login_queue_settings *settings)
{
    struct login_queue *queue = memory_new_zero(1, sizeof *queue);
    assert(settings->sasl != NULL && settings->failure_delay_ms >= 0);
    queue->settings = *settings;
    list_init(&queue->waiting);
    list_init(&queue->delayed);
    queue->done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (queue->done_fd < 0) {
        free(queue);
        return NULL;
    }
    queue->known = known_logins_new(settings->directory);
    queue->worker = thread_pool_new((struct thread_pool_settings){"http-login", verify, hand_back});
    queue->done_event =
        event_new(settings->base, queue->done_fd, EV_READ | EV_PERSIST, worked, queue);
    event_add(queue->done_event, NULL);
    return queue;
}

void login_queue_add(struct login_queue *queue, struct evhttp_request *request,
                     const struct http_credentials *credentials)
{
    struct job *job = memory_new_zero(1, sizeof *job);
    assert(credentials->secret != NULL);
    job->queue = queue;
    job->user = credentials->user != NULL ? memory_copy_text(credentials->user) : NULL;
    job->secret = memory_copy_text(credentials->secret);
    (void)snprintf(job->address, sizeof job->address, "%s",
                   http_request_origin(queue->settings.connections, request).address);
    http_request_park(queue->settings.connections, request, job);
    list_push_back(&queue->waiting, &job->link);
    run_next(queue);
}

void login_queue_free(struct login_queue *queue)
{
    if (queue == NULL) {
        return;
    }
    thread_pool_free(queue->worker);
    known_logins_free(queue->known);
    if (queue->running != NULL) {
        job_free(queue->running);
    }
    drop_jobs(&queue->waiting, NULL);
    drop_jobs(&queue->delayed, NULL);
    event_free(queue->done_event);
    close(queue->done_fd);
    free(queue);
}
