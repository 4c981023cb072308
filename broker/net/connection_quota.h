/* Quotas on new connections: max.connection.creation.rate and connection_creation_rate (KIP-612),
 * and max.connections.per.ip.overrides. Used on shard 0, or before the shards run. The overrides
 * change under the lock of the connection register, with which any thread may read them. All
 * zero is a valid state with no override. */
#ifndef OTTLA_BROKER_NET_CONNECTION_QUOTA_H
#define OTTLA_BROKER_NET_CONNECTION_QUOTA_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "base/status.h"
#include "base/view.h"
#include "broker/metadata/record_table.h"
#include "broker/quota/ledger.h"

struct address_override {
    struct in6_addr address; /* IPv4 as a mapped address */
    uint32_t count;
};

struct address_overrides {
    struct address_override *items;
    size_t count;
};

struct connection_quota {
    struct address_overrides configured; /* at startup */
    struct address_overrides dynamic;    /* replaces `configured` while dynamic_text is not null */
    char *dynamic_text;
    struct record_table *quotas;            /* a reference; the source of the next two */
    struct address_overrides address_rates; /* sorted by address */
    uint32_t default_address_rate;          /* 0: none */
    uint32_t rate;                          /* connections per second */
    uint64_t paid_to_ns; /* token bucket: when the connections so far are paid for at that rate */
};

/* Sets the overrides of the startup configuration. Blocks on DNS. STATUS_INVALID, with a log line,
 * when a host name does not resolve. */
MUST_USE enum status connection_quota_configure(struct connection_quota *quota,
                                                struct view overrides);

/* Sets the rate and the dynamic overrides (the null view: none are set). Never blocks: an entry
 * that needs DNS is skipped with a warning. Cheap when nothing has changed. */
void connection_quota_update(struct connection_quota *quota, uint32_t rate, struct view overrides);

/* The override for the client's address; false when it has none. */
bool connection_quota_override(const struct connection_quota *quota, const struct sockaddr *client,
                               uint32_t *count);

/* Takes connection_creation_rate from the image's quotas. Cheap when nothing has changed. */
void connection_quota_set_address_rates(struct connection_quota *quota,
                                        struct record_table *quotas);

/* Charges a new connection to the rate of its address, unless that is used up. */
struct quota_verdict connection_quota_admit(const struct connection_quota *quota,
                                            struct quota_ledger *ledger,
                                            const struct sockaddr *client, uint64_t now_ms);

/* Milliseconds until the rate allows another connection; 0 when it does now. A second's worth of
 * connections may arrive at once. A rate of 0 acts as 1, so an operator can still connect. */
uint32_t connection_quota_delay_ms(const struct connection_quota *quota, uint64_t now_ns);

/* Counts an accepted connection against the rate. */
void connection_quota_charge(struct connection_quota *quota, uint64_t now_ns);

/* Releases the overrides. */
void connection_quota_free(struct connection_quota *quota);

#endif
