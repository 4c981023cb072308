/* Resolves host names without blocking the caller, and keeps the last addresses of each name for
 * the time when its lookups fail or hang. The state is the process's; any thread may call. */
#ifndef OTTLA_IO_RESOLVER_H
#define OTTLA_IO_RESOLVER_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

enum { IP_ADDRESSES_MAX = 32 };

/* With its port. Unused bytes are zero, so memcmp compares two. */
union ip_address {
    struct sockaddr_in6 v6;
    struct sockaddr_in v4;
    struct sockaddr any;
};

struct ip_addresses {
    union ip_address list[IP_ADDRESSES_MAX];
    int count;
};

struct resolution {
    /* IPv4 and IPv6 take turns. The order stays while the name has the same addresses. After an
     * error they are those of the last successful lookup, or none. */
    struct ip_addresses addresses;
    const char *error; /* null: the lookup has succeeded */
    bool is_unknown;   /* the error is the name server's statement that there is no address */
};

/* Starts or continues a lookup that the caller has wanted since `start_ms` (monotonic). Returns 0
 * with the result, or else the milliseconds after which to call again. A numeric host has its
 * result at once, and a name that has resolved before within 500 ms. */
uint32_t resolver_poll(const char *host, uint16_t port, uint64_t start_ms,
                       struct resolution *result);

/* Moves an address to the end of its name's list, because the server there was of no use. */
void resolver_demote(const char *host, union ip_address address);

#endif
