/* Threads for the steps of a login that may block: key derivation, Kerberos, and calls to an
 * identity provider; and for the list of changes. They start with the first job and run at a lower
 * priority than the shards. */
#ifndef OTTLA_BROKER_NET_WORKERS_H
#define OTTLA_BROKER_NET_WORKERS_H

#include "broker/net/mailbox.h"
#include "io/threads.h"

/* Lives in its owner, who has one at a time; that bounds the queue. */
struct worker_job {
    struct mail mail; /* posted to the shard after the work */
    struct shard *shard;
    void (*work)(struct worker_job *job);
    struct list_link link;
};

/* Free the pool while the shards' mailboxes still exist. */
struct thread_pool *workers_new(void);

/* Queues the job, an urgent one before all others. False if no thread can be started. */
bool workers_submit(struct thread_pool *workers, struct worker_job *job, bool is_urgent);

#endif
