/* A producer id that outlives its producer. Each new user takes a higher epoch, and so starts every
 * partition at sequence 0 (KIP-360). Brokers then keep no state for each short-lived producer. */
#ifndef OTTLA_PROTOCOL_PRODUCER_IDENTITY_H
#define OTTLA_PROTOCOL_PRODUCER_IDENTITY_H

#include <stdint.h>

struct producer_identity {
    int64_t id;
    int16_t next_epoch;    /* 0: there is no id */
    uint32_t cluster_hash; /* of the id of the cluster that gave it */
};

#endif
