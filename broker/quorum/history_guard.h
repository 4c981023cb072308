/* Keeps a node from mixing two histories of the metadata log. It feeds the local log into
 * broker/peer/histories.h, stores the first batch's mark in the file metadata.history, and stops
 * the node if the quorum has another history. On shard 0, unless a function says otherwise. */
#ifndef OTTLA_BROKER_QUORUM_HISTORY_GUARD_H
#define OTTLA_BROKER_QUORUM_HISTORY_GUARD_H

#include <stdbool.h>
#include <stdint.h>

/* The file has the first batch's timestamp and CRC, and a CRC-32C of both; all big endian. */
#define HISTORY_FILE "metadata.history"

struct batch_header;
struct broker;
struct group;
struct history_guard;

/* Sets broker->histories. Null in single-node mode, which the other functions accept. Before the
 * shards run. */
struct history_guard *history_guard_new(struct broker *broker);

/* Releases it and broker->histories, after the shards have ended. */
void history_guard_free(struct history_guard *guard);

/* Reads the file, the log and the Raft log of the metadata group, which has just opened. */
void history_guard_open(struct history_guard *guard, struct group *group);

/* Whether the log and the Raft log ended before this offset when they opened. If they had to be
 * recovered, they prove no offset. False with an empty journal, which has promised nothing. */
bool history_guard_is_news(const struct history_guard *guard, int64_t offset);

/* A batch of a later epoch may have replaced uncommitted ones of the disk, and is news too. */
void history_guard_note_batch(struct history_guard *guard, const struct batch_header *header);

/* Takes the batches that were committed since the last call, and a change of leadership. */
void history_guard_update(struct history_guard *guard, struct group *group);

/* Updates, stores the first mark when it is new, and decides whether the node must stop. */
void history_guard_tick(struct history_guard *guard, struct group *group, uint64_t now_ms);

/* Whether the node must stop; the log has the reason. Any thread, once the broker is open. */
bool history_guard_must_stop(const struct broker *broker);

/* Whether it stops to join a new quorum without its data; see broker->joins_new_quorum. */
bool history_guard_must_reset(const struct broker *broker);

#endif
