/* getaddrinfo on detached threads, as the system's resolver can neither be interrupted nor asked
 * for several names at a time; a list of names under a lock. Who asks for a name that is being
 * asked for gets the same answer. The last of threads and owner frees it all: a stop does not
 * wait. */
#include "broker/peer/resolver.h"

#include <assert.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/list_each.h"
#include "base/memory.h"

enum { THREADS_MOST = 4 };       /* so many names may have a name server that does not answer */

/* A name, and all who want to know it. */
struct question {
    struct list_link link;       /* in the resolver's */
    struct resolve_job *jobs;
    bool is_taken;               /* by a thread */
};

struct resolver {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct list questions;       /* struct question, oldest first */
    int threads;
    int idle;                    /* of them, waiting for a question */
    bool closed;
};

struct resolver *resolver_new(void)
{
    struct resolver *resolver = memory_new_zero(1, sizeof *resolver);
    pthread_mutex_init(&resolver->lock, NULL);
    pthread_cond_init(&resolver->changed, NULL);
    list_init(&resolver->questions);
    return resolver;
}

static int look_up(const char *host, uint16_t port, int flags, struct peer_addresses *addresses)
{
    char service[8];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags | AI_NUMERICSERV};
    struct addrinfo *found = NULL;
    snprintf(service, sizeof service, "%u", port);
    addresses->count = 0;
    int failed = getaddrinfo(host, service, &hints, &found);
    if (failed != 0) {
        return failed;
    }
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        if (addresses->count < PEER_ADDRESSES_MAX &&
            (at->ai_family == AF_INET || at->ai_family == AF_INET6)) {
            assert(at->ai_addrlen <= sizeof addresses->list[0]);
            memcpy(&addresses->list[addresses->count++], at->ai_addr, at->ai_addrlen);
        }
    }
    freeaddrinfo(found);
    return addresses->count > 0 ? 0 : EAI_NONAME;
}

bool resolver_numeric(const char *host, uint16_t port, struct peer_addresses *addresses)
{
    return look_up(host, port, AI_NUMERICHOST, addresses) == 0;
}

static void destroy(struct resolver *resolver)
{
    assert(list_is_empty(&resolver->questions) && resolver->threads == 0);
    pthread_cond_destroy(&resolver->changed);
    pthread_mutex_destroy(&resolver->lock);
    free(resolver);
}

static struct question *first_free(const struct resolver *resolver)
{
    struct list_link *link = list_first(&resolver->questions);
    while (link != NULL && container_of(link, struct question, link)->is_taken) {
        link = list_next(&resolver->questions, link);
    }
    return link == NULL ? NULL : container_of(link, struct question, link);
}

/* Called with the lock held, and gives it back while it waits. Null: closed. */
static struct question *next_question(struct resolver *resolver)
{
    struct question *question = NULL;
    while (!resolver->closed && (question = first_free(resolver)) == NULL) {
        resolver->idle++;
        pthread_cond_wait(&resolver->changed, &resolver->lock);
        resolver->idle--;
    }
    if (question != NULL) {
        question->is_taken = true;
    }
    return question;
}

/* With the lock held: the question is over; nobody is told when all of it ends. */
static void answer(struct resolver *resolver, struct question *question, const char *error,
                   const struct peer_addresses *addresses)
{
    struct resolve_job *job;
    assert(question->jobs != NULL && addresses != NULL);
    list_remove(&question->link);
    while ((job = question->jobs) != NULL) {
        question->jobs = job->next;
        if (resolver->closed) {
            free(job);
            continue;
        }
        job->error = error;
        job->addresses = *addresses;
        shard_post(job->shard, &job->mail);
    }
    free(question);
}

static void *resolve(void *argument)
{
    struct resolver *resolver = argument;
    struct question *question;
    pthread_setname_np(pthread_self(), "resolver");
    pthread_mutex_lock(&resolver->lock);
    while ((question = next_question(resolver)) != NULL) {
        struct peer_addresses addresses;
        char host[PEER_HOST_BYTES];
        assert(question->is_taken && question->jobs != NULL);
        uint16_t port = question->jobs->port;
        memcpy(host, question->jobs->host, sizeof host);
        pthread_mutex_unlock(&resolver->lock);
        int failed = look_up(host, port, 0, &addresses);
        pthread_mutex_lock(&resolver->lock);
        answer(resolver, question, failed == 0 ? NULL : gai_strerror(failed), &addresses);
    }
    bool is_last = --resolver->threads == 0;
    pthread_mutex_unlock(&resolver->lock);
    if (is_last) {
        destroy(resolver);
    }
    return NULL;
}

/* Questions that no thread has taken. */
static int count_free(const struct resolver *resolver)
{
    int count = 0;
    struct list_link *link = list_first(&resolver->questions);
    for (; link != NULL; link = list_next(&resolver->questions, link)) {
        count += container_of(link, struct question, link)->is_taken ? 0 : 1;
    }
    return count;
}

/* Whether there is a thread at all. One that was woken counts as idle until it runs. */
static bool wake_thread(struct resolver *resolver)
{
    pthread_t thread;
    assert(resolver->idle >= 0 && resolver->idle <= resolver->threads);
    if (count_free(resolver) > resolver->idle && resolver->threads < THREADS_MOST &&
        pthread_create(&thread, NULL, resolve, resolver) == 0) {
        pthread_detach(thread);
        resolver->threads++;
    }
    pthread_cond_signal(&resolver->changed);
    return resolver->threads > 0;
}

/* The one that asks for the same; null: none does. */
static struct question *find_question(const struct resolver *resolver,
                                      const struct resolve_job *job)
{
    LIST_EACH(struct question, question, &resolver->questions, link) {
        const struct resolve_job *first = question->jobs;
        if (first->port == job->port && strcmp(first->host, job->host) == 0) {
            return question;
        }
    }
    return NULL;
}

void resolver_ask(struct resolver *resolver, struct resolve_job *job)
{
    assert(job->mail.run != NULL && job->shard != NULL);
    pthread_mutex_lock(&resolver->lock);
    assert(!resolver->closed);
    struct question *question = find_question(resolver, job);
    bool is_new = question == NULL;
    if (is_new) {
        question = memory_new_zero(1, sizeof *question);
        list_push_back(&resolver->questions, &question->link);
    }
    job->next = question->jobs;
    question->jobs = job;
    if (is_new && !wake_thread(resolver)) {
        answer(resolver, question, "no thread can be started", &job->addresses);
    }
    pthread_mutex_unlock(&resolver->lock);
}

void resolver_close(struct resolver *resolver)
{
    if (resolver == NULL) {
        return;
    }
    struct question *question;
    const struct peer_addresses none = {0};
    pthread_mutex_lock(&resolver->lock);
    resolver->closed = true;
    while ((question = first_free(resolver)) != NULL) {
        answer(resolver, question, NULL, &none);
    }
    bool is_last = resolver->threads == 0;
    pthread_cond_broadcast(&resolver->changed);
    pthread_mutex_unlock(&resolver->lock);
    if (is_last) {
        destroy(resolver);
    }
}
