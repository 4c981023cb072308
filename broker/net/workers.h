/* Threads for the steps of a login that may block: key derivation, Kerberos, and calls to an
 * identity provider. They start with the first job and run at a lower priority than the shards. */
#ifndef OTTLA_BROKER_NET_WORKERS_H
#define OTTLA_BROKER_NET_WORKERS_H

#include <stdbool.h>

#include "base/list.h"
#include "broker/net/mailbox.h"

struct workers;

/* Lives in its owner, who has one at a time; that bounds the queue. */
struct worker_job {
    struct mail mail; /* posted to the shard after the work */
    struct shard *shard;
    void (*work)(struct worker_job *job);
    struct list_link link;
};

/* Without any thread yet. */
struct workers *workers_new(void);

/* Queues the job, an urgent one before all others. False if no thread can be started. */
bool workers_submit(struct workers *workers, struct worker_job *job, bool is_urgent);

/* Takes the job out of the queue. False if its work has begun: its mail will then come. */
bool workers_cancel(struct workers *workers, struct worker_job *job);

/* Finishes the queued jobs and ends the threads. The shards' mailboxes must still exist. Null is
 * allowed. */
void workers_free(struct workers *workers);

#endif
