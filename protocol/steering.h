/* The constants of protocol/schemas/steering.schema. */
#ifndef OTTLA_PROTOCOL_STEERING_H
#define OTTLA_PROTOCOL_STEERING_H

enum { CLIENTS_OPEN = 1, CLIENTS_CLOSED = 2 }; /* the states of DescribeClients */
enum { ANY_PRODUCER_ID = -2 };
enum { AGES_MAX_OFFSETS = 512 }; /* of one DescribeAges, which a shard serves in one turn */

#endif
