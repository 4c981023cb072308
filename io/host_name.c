/* A forward lookup, a reverse lookup, and a second forward lookup that confirms the result. */
#include "io/host_name.h"

#include <arpa/inet.h>
#include <assert.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static struct addrinfo *resolve(const char *host)
{
    assert(host != NULL);
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *addresses = NULL;
    return getaddrinfo(host, NULL, &hints, &addresses) == 0 ? addresses : NULL;
}

static bool name_of(const struct addrinfo *address, int flags, char name[HOST_NAME_CANONICAL_BYTES])
{
    assert(flags == NI_NAMEREQD || flags == NI_NUMERICHOST);
    return getnameinfo(address->ai_addr, address->ai_addrlen, name, HOST_NAME_CANONICAL_BYTES, NULL,
                       0, flags) == 0;
}

static bool resolves_to(const char *host, const struct addrinfo *wanted)
{
    struct addrinfo *addresses = resolve(host);
    bool found = false;
    for (const struct addrinfo *at = addresses; at != NULL && !found; at = at->ai_next) {
        found = at->ai_addrlen == wanted->ai_addrlen &&
                memcmp(at->ai_addr, wanted->ai_addr, at->ai_addrlen) == 0;
    }
    if (addresses != NULL) {
        freeaddrinfo(addresses);
    }
    return found;
}

bool host_name_canonical(const char *host, char name[HOST_NAME_CANONICAL_BYTES])
{
    assert(host != NULL && host != name);
    struct addrinfo *addresses = resolve(host);
    if (addresses == NULL) {
        return false;
    }
    const struct addrinfo *first = addresses;
    while (first != NULL && first->ai_family != AF_INET) {
        first = first->ai_next;
    }
    first = first != NULL ? first : addresses;
    bool is_named = (name_of(first, NI_NAMEREQD, name) && resolves_to(name, first)) ||
                    name_of(first, NI_NUMERICHOST, name);
    freeaddrinfo(addresses);
    return is_named;
}

void host_name_own(char name[HOST_NAME_CANONICAL_BYTES])
{
    char plain[HOST_NAME_CANONICAL_BYTES] = "localhost";
    gethostname(plain, sizeof plain - 1);
    if (!host_name_canonical(plain, name)) {
        (void)snprintf(name, HOST_NAME_CANONICAL_BYTES, "%s", plain);
    }
}

static bool is_loopback(const struct addrinfo *address)
{
    char text[HOST_NAME_CANONICAL_BYTES];
    return name_of(address, NI_NUMERICHOST, text) &&
           (strncmp(text, "127.", strlen("127.")) == 0 || strcmp(text, "::1") == 0);
}

/* Only an address of this machine can be bound. */
static enum host_location locate(const struct addrinfo *address)
{
    assert(address->ai_addr != NULL);
    if (is_loopback(address)) {
        return HOST_LOOPBACK;
    }
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_own = fd >= 0 && bind(fd, address->ai_addr, address->ai_addrlen) == 0;
    if (fd >= 0) {
        close(fd);
    }
    return is_own ? HOST_THIS_MACHINE : HOST_OTHER_MACHINE;
}

enum host_location host_name_locate(const char *host)
{
    struct addrinfo *addresses = resolve(host);
    enum host_location nearest = HOST_UNRESOLVED;
    for (const struct addrinfo *at = addresses; at != NULL; at = at->ai_next) {
        enum host_location location = locate(at);
        nearest = location < nearest ? location : nearest;
    }
    if (addresses != NULL) {
        freeaddrinfo(addresses);
    }
    return nearest;
}

bool host_name_is_address(const char *host)
{
    struct in6_addr address;
    return inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
}
