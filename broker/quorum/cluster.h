/* This node as one of several: the voters on metadata, and the links to them. They are those of
 * controller.quorum.voters and stay so; or, without that key, controller.quorum.bootstrap.servers
 * says where to ask for them at the first start, and they are what the metadata says from then on
 * (KIP-853). A node that names nobody else stands alone, and nothing here does anything.
 *
 * The only voter may have brokers around it that do not vote. A controller alone must have; one
 * that is a broker too stands alone until the first of them comes, and begins anew then.
 */
#ifndef OTTLA_BROKER_QUORUM_CLUSTER_H
#define OTTLA_BROKER_QUORUM_CLUSTER_H

#include "base/status.h"
#include "broker/config/listeners.h"
#include "broker/metadata/cluster_image.h"

struct broker;
struct shard;

/* Who votes on metadata, as this shard knows. On its thread, or before it runs; valid until its
 * next picture of the brokers. */
const struct quorum_voter *cluster_voters(const struct shard *shard, int *count);

/* Reads the voters; broker->in_cluster says whether there are others. STATUS_INVALID with a line in
 * the log when the configuration contradicts itself. */
MUST_USE enum status cluster_read_voters(struct broker *broker);

/* Whether this node is the only one in controller.quorum.voters: brokers that do not vote may come
 * to it at any time, also while it stands alone. */
bool cluster_may_be_joined(const struct broker *broker);

/* Whether the first of them has come. Then the process is to begin anew, as a node of a cluster
 * now and at every later start. Blocks. */
bool cluster_is_joined(const struct broker *broker);

/* Where the configuration does not say who votes: what this node knew before, or else what others
 * say, who are asked until one knows. The data directory is open. STATUS_CLOSED: told to stop. */
MUST_USE enum status cluster_find_voters(struct broker *broker);

/* Rests for a tenth of a second before others are asked again. Whether a signal came meanwhile. */
bool cluster_is_told_to_stop(void);

/* The metadata's log comes again from others: it begins with the voters that were known last, now
 * and at every later start. Durable; blocks. */
MUST_USE enum status cluster_begin_with_voters(struct broker *broker);

/* From one picture to the next: when the voters are others, the file beside the data follows soon.
 * On shard 0. */
void cluster_keep_voters(struct shard *shard, const struct cluster_image *before,
                         const struct cluster_image *now);

/* Whether controller.quorum.bootstrap.servers names anybody else than this node. */
bool cluster_asks_others(const struct config *config, const struct listeners *listeners);

/* Makes the tables of nodes of all shards and the links to the voters. Before the shards run; their
 * loops and the data directory are open. */
void cluster_open_links(struct broker *broker);

/* Closes all links, after the shards have ended; calls under way end. */
void cluster_close_links(struct broker *broker);

#endif
