/* broker/net/acceptor.h without listening sockets: the network calls node_accept. Connections are
 * counted, so that a controlled shutdown can wait for them, but not limited. */
#include "broker/net/acceptor.h"

#include <arpa/inet.h>
#include <assert.h>
#include <stdio.h>

#include "broker/net/connection.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/transport.h"

static const struct listener *listener_on(const struct broker *broker, unsigned port)
{
    for (int i = 0; i < broker->listeners.count; i++) {
        if (broker->listeners.items[i].port == port) {
            return &broker->listeners.items[i];
        }
    }
    return NULL;
}

bool node_accept(struct wire *wire, int place, int from, unsigned port, struct wire_end *end)
{
    struct sim_node *node = node_find(place);
    struct broker *broker = node != NULL ? node->broker : NULL;
    if (broker == NULL || broker->stopping || listener_on(broker, port) == NULL) {
        return false;
    }
    char address[CONNECTION_ADDRESS_BYTES];
    char host[INET_ADDRSTRLEN];
    inet_ntop(AF_INET, &(struct in_addr){(in_addr_t)from}, host, sizeof host);
    snprintf(address, sizeof address, "%s:0", host);
    broker->connection_register->count++;
    connection_open(&broker->shards[node->next_loop++ % (unsigned)broker->shard_count],
                    transport_from_wire(wire, place, end), listener_on(broker, port), address);
    return true;
}

void acceptor_connection_gone(struct broker *broker, const char *address)
{
    (void)address;
    assert(broker->connection_register->count > 0);
    broker->connection_register->count--;
}

enum status acceptor_open(struct broker *broker, struct listener *listener,
                          struct acceptor **acceptor)
{
    (void)broker;
    (void)listener;
    *acceptor = NULL;
    return STATUS_OK;
}

void acceptor_start(struct acceptor *acceptor)
{
    (void)acceptor;
}

void acceptor_close(struct acceptor *acceptor)
{
    (void)acceptor;
}

void connection_register_init(struct connection_register *reg, uint32_t limit,
                              uint32_t limit_per_address)
{
    *reg = (struct connection_register){.limit = limit, .limit_per_address = limit_per_address};
}

void connection_register_bound(struct connection_register *reg, uint32_t limit,
                               uint32_t limit_per_address)
{
    reg->limit = limit;
    reg->limit_per_address = limit_per_address;
}

bool connection_register_is_empty(struct connection_register *reg)
{
    return reg->count == 0;
}

void connection_register_free(struct connection_register *reg)
{
    assert(reg->count == 0);
}
