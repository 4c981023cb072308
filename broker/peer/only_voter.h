/* By which data directory the brokers around an only voter know it.
 *
 * Where controller.quorum.voters names one node, the cluster's metadata is on its disk. With a new
 * one it begins a second history, and finds nothing wrong: nobody else votes. The brokers would
 * take it for the end of the first, since indexes and terms are alike, and lose what it does not
 * know. So each keeps the voter's directory id beside its data from their first meeting on, and has
 * nothing to do with a voter that comes with another one.
 */
#ifndef OTTLA_BROKER_PEER_ONLY_VOTER_H
#define OTTLA_BROKER_PEER_ONLY_VOTER_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "base/uuid.h"

struct broker;

/* What is said of such a voter. */
#define ONLY_VOTER_LOST                                                                            \
    "the only voter of the controller quorum has a different data directory than before; "         \
    "restore the old one, or run ottla recover"

struct only_voter {
    pthread_mutex_t lock;
    struct uuid directory;       /* zero: they have not met */
};

/* Reads what is known. Before the shards run; the data directory is open. */
MUST_USE enum status only_voter_open(struct broker *broker);

/* The node says at hello that this is its directory. False when it is the only voter, and this node
 * knows it by another one. Blocks at the first meeting. Any thread. */
bool only_voter_is_known(struct broker *broker, int32_t node, struct uuid directory);

/* Removes the file, because a recovered quorum may have another directory. Durable; blocks. */
MUST_USE enum status only_voter_forget(const struct broker *broker);

#endif
