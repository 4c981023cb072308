/* The bandwidth of the simulated network. Each node's card has a rate in both directions, and so
 * may the link between two nodes. A busy card delays packets by its queue and loses some, which TCP
 * then sends again. Clients' connections are unlimited, so they can always overload the cluster. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LINKS_CARDS_H
#define OTTLA_TESTS_SIM_CLUSTER_LINKS_CARDS_H

#include <stddef.h>
#include <stdint.h>

struct passage {
    uint64_t sending_ns; /* until the connection may send its next packet */
    uint64_t queue_ns;   /* further delay of this one */
};

/* Nothing is limited, and nothing has been sent. */
void cards_start(void);

/* Lifts all limits. */
void cards_unlimit(void);

/* Sets the bytes a second of a node's card; 0: unlimited. */
void cards_limit(int node, uint32_t rate);

/* The same for the one link that may be narrower than its cards. */
void cards_limit_link(int one, int other, uint32_t rate);

/* A busy card delays by up to `queue_ms`, and loses one packet in `loses_one_in`; 0: none. */
void cards_set_queue(uint32_t queue_ms, uint32_t loses_one_in);

/* The max payload of a packet between two places. */
size_t cards_packet_bytes(int from, int to);

/* Sends a packet with this payload now. */
struct passage cards_pass(int from, int to, size_t bytes);

/* The payload that all nodes have sent to each other. */
uint64_t cards_sent_bytes(void);

#endif
