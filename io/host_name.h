/* Canonical host names, chosen as Java's InetAddress chooses them, and the location of a host.
 * These calls may wait for DNS. */
#ifndef OTTLA_IO_HOST_NAME_H
#define OTTLA_IO_HOST_NAME_H

#include <stdbool.h>

enum { HOST_NAME_CANONICAL_BYTES = 256 };

/* getCanonicalHostName: the name of the host's first address, IPv4 before IPv6, if that name
 * resolves back to the address; otherwise the address as text. False if `host` does not resolve. */
bool host_name_canonical(const char *host, char name[HOST_NAME_CANONICAL_BYTES]);

/* The canonical name of this machine, or its plain host name if that does not resolve. */
void host_name_own(char name[HOST_NAME_CANONICAL_BYTES]);

/* From the nearest to the farthest. */
enum host_location { HOST_LOOPBACK, HOST_THIS_MACHINE, HOST_OTHER_MACHINE, HOST_UNRESOLVED };

/* The location of the host's nearest address. Another container counts as another machine. */
enum host_location host_name_locate(const char *host);

/* Whether the text is an IPv4 or IPv6 address. */
bool host_name_is_address(const char *host);

#endif
