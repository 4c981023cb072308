/* The usage of all clients of one broker. Safe from every thread, so the shards share each quota.
 *
 * It has a meter for each client and quota type, at most QUOTA_MAX_METERS. Beyond that the longest
 * unused meter is dropped, and its client starts over with a full burst. */
#ifndef OTTLA_BROKER_QUOTA_LEDGER_H
#define OTTLA_BROKER_QUOTA_LEDGER_H

#include <stddef.h>

#include "broker/quota/meter.h"
#include "broker/quota/rules.h"

enum { QUOTA_MAX_METERS = 32768 };

struct quota_ledger;

/* A quota and the clients that share it. A plain value. */
struct quota_account {
    uint64_t id[2]; /* a hash, so that a long client id costs no memory */
    double rate;    /* 0: no quota */
    enum quota_type type;
};

/* `seed` must be secret, so that clients cannot choose names with equal hashes. */
struct quota_ledger *quota_ledger_new(struct quota_window window,
                                      struct quota_window mutation_window, uint64_t seed);

/* Null is allowed. */
void quota_ledger_free(struct quota_ledger *ledger);

/* The account of a client under this limit. For QUOTA_CONNECTION, `user` is the address. */
struct quota_account quota_ledger_account(const struct quota_ledger *ledger, enum quota_type type,
                                          struct quota_limit limit, struct view user,
                                          struct view client_id);

/* Charges the account, which has a quota. As in Kafka, request and connection quotas throttle for
 * at most one sample's time. */
struct quota_verdict quota_ledger_charge(struct quota_ledger *ledger,
                                         const struct quota_account *account, double amount,
                                         enum quota_mode mode, uint64_t now_ms);

/* Counts an amount whose verdict a later charge gives. Not for QUOTA_MUTATION. */
void quota_ledger_record(struct quota_ledger *ledger, const struct quota_account *account,
                         double amount, uint64_t now_ms);

/* rate_meter_burst of an account that has a quota. */
double quota_ledger_burst(const struct quota_ledger *ledger, const struct quota_account *account);

/* The number of meters. */
size_t quota_ledger_count(struct quota_ledger *ledger);

#endif
