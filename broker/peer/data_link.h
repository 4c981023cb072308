/* Data links, which keep partition data off the controller listener.
 *
 * The main link to a node carries the metadata log, requests to the controller, leader
 * announcements and heartbeats. If it does not end on the node's inter-broker listener, the
 * response to PeerHello names that listener, and a broker opens a data link to it for all traffic
 * of partitions. While the data link is down, that traffic is dropped.
 *
 * A controller listener accepts no partition traffic from a registered broker. Brokers register
 * the feature ottla.data.links, without which release 0.7.0 would accept it. */
#ifndef OTTLA_BROKER_PEER_DATA_LINK_H
#define OTTLA_BROKER_PEER_DATA_LINK_H

#include "broker/peer/link.h"

/* Opens, moves or closes the data link of a main link that is coming up with this response. */
void data_link_update(struct peer_link *main, const struct peer_hello_response *hello);

/* The link for partition traffic to the node of this main link, which may be null. */
static inline struct peer_link *data_link_of(struct peer_link *main)
{
    return main != NULL && main->data != NULL ? main->data : main;
}

#endif
