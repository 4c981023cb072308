/* What other threads want from an event loop, in the order they asked.
 *
 * Any thread pushes; only the owner drains. Messages are intrusive, so that a push neither
 * allocates nor fails; how many can be under way is bounded by who owns them (one for each request
 * or write under way), not here.
 */
#ifndef OTTLA_BROKER_NET_MAILBOX_H
#define OTTLA_BROKER_NET_MAILBOX_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct shard;

struct mail {
    struct mail *next;
    /* Runs on the receiving shard, which from then on owns the mail. */
    void (*run)(struct shard *shard, struct mail *mail);
};

struct mailbox {
    _Atomic(struct mail *) newest;
    _Atomic uint64_t pushes; /* a batch counts once */
};

/* Messages that one thread collects for one mailbox. Zeroed, it is empty. */
struct mail_batch {
    struct mail *newest;
    struct mail *oldest;
};

/* Appends the message to the batch. */
void mail_batch_add(struct mail_batch *batch, struct mail *mail);

/* Like mailbox_push for all messages of a batch at once. The batch is empty afterwards. */
bool mailbox_push_batch(struct mailbox *box, struct mail_batch *batch);

/* Adds the mail; true when the box was empty, so that the owner has to be woken. */
bool mailbox_push(struct mailbox *box, struct mail *mail);

/* Takes everything there is, oldest first, linked by next; null when empty. Owner only. */
struct mail *mailbox_drain(struct mailbox *box);

#endif
