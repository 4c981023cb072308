/* A many-writers, one-reader stack that is turned round when it is drained. */
#include "broker/net/mailbox.h"

#include <assert.h>
#include <stddef.h>

void mail_batch_add(struct mail_batch *batch, struct mail *mail)
{
    assert(mail->run != NULL);
    mail->next = batch->newest;
    batch->oldest = batch->newest == NULL ? mail : batch->oldest;
    batch->newest = mail;
}

bool mailbox_push_batch(struct mailbox *box, struct mail_batch *batch)
{
    assert(batch->newest != NULL);
    atomic_fetch_add_explicit(&box->pushes, 1, memory_order_relaxed);
    struct mail *head = atomic_load_explicit(&box->newest, memory_order_relaxed);
    do {
        batch->oldest->next = head;
    } while (!atomic_compare_exchange_weak_explicit(&box->newest, &head, batch->newest,
                                                    memory_order_seq_cst, memory_order_relaxed));
    *batch = (struct mail_batch){0};
    return head == NULL;
}

bool mailbox_push(struct mailbox *box, struct mail *mail)
{
    struct mail_batch batch = {0};
    mail_batch_add(&batch, mail);
    return mailbox_push_batch(box, &batch);
}

struct mail *mailbox_drain(struct mailbox *box)
{
    struct mail *newest = atomic_exchange_explicit(&box->newest, NULL, memory_order_acquire);
    struct mail *oldest = NULL;
    while (newest != NULL) {
        struct mail *next = newest->next;
        newest->next = oldest;
        oldest = newest;
        newest = next;
    }
    return oldest;
}
