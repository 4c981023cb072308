/* A thread that renews a credential ahead of its expiry. The credential's users wait only while
 * there is no valid one, and no lock is held during a fetch. */
#ifndef OTTLA_SECURITY_REFRESHER_H
#define OTTLA_SECURITY_REFRESHER_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

#include "base/status.h"
#include "security/failure.h"

#define REFRESH_ON_DEMAND UINT64_MAX

struct refresher {
    /* Called with the lock held, which it must release while it blocks. Returns the milliseconds
     * until its next call, or REFRESH_ON_DEMAND. */
    uint64_t (*fetch)(struct refresher *refresher);
    atomic_bool *is_cancelled; /* must end a fetch soon */
    pthread_mutex_t lock;      /* also guards the credential */
    pthread_cond_t changed;
    pthread_t thread;
    bool has_thread;
    uint64_t due_ms;
    uint64_t fetches; /* that have ended */
};

/* The thread starts with the first refresher_schedule or refresher_wait. */
void refresher_init(struct refresher *refresher, uint64_t (*fetch)(struct refresher *refresher),
                    atomic_bool *is_cancelled);

/* With the lock held: the next fetch starts after this delay, unless one is running. False if no
 * thread can start. */
bool refresher_schedule(struct refresher *refresher, uint64_t delay_ms,
                        struct security_failure *failure);

/* With the lock held: waits for a change, such as the end of a fetch. False at the deadline. */
bool refresher_wait_until(struct refresher *refresher, uint64_t deadline_ms);

/* With the lock held: starts a fetch unless one is running, and waits for its end. False if no
 * thread can start, or after a cancellation. */
MUST_USE bool refresher_wait(struct refresher *refresher, struct security_failure *failure);

/* Ends the running fetch and all waits, and starts no more. Safe from every thread. */
void refresher_cancel(struct refresher *refresher);

/* Cancels, and joins the thread. No other thread may use the refresher any more. */
void refresher_free(struct refresher *refresher);

#endif
