/* Parses a PROXY protocol header. The type-length-value fields of version 2 are skipped. */
#include "broker/net/proxy/header.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/min_max.h"

#define V1_SIGNATURE VIEW_LITERAL("PROXY ")
#define V2_SIGNATURE VIEW_LITERAL("\r\n\r\n\0\r\nQUIT\n")

enum { V1_MAX_BYTES = 107, V2_FIXED_BYTES = 16 };
enum { V2_LOCAL = 0x20, V2_PROXY = 0x21, V2_UNSPEC = 0, V2_TCP4 = 0x11, V2_TCP6 = 0x21 };

static void set_source(struct sockaddr_storage *source, bool is_ipv6, const uint8_t *host,
                       uint16_t port)
{
    *source = (struct sockaddr_storage){.ss_family = is_ipv6 ? AF_INET6 : AF_INET};
    if (is_ipv6) {
        memcpy(&((struct sockaddr_in6 *)source)->sin6_addr, host, sizeof(struct in6_addr));
        ((struct sockaddr_in6 *)source)->sin6_port = htons(port);
    } else {
        memcpy(&((struct sockaddr_in *)source)->sin_addr, host, sizeof(struct in_addr));
        ((struct sockaddr_in *)source)->sin_port = htons(port);
    }
}

static bool take_host(char **rest, bool is_ipv6, uint8_t *host)
{
    const char *text = strsep(rest, " ");
    return text != NULL && inet_pton(is_ipv6 ? AF_INET6 : AF_INET, text, host) == 1;
}

static bool take_port(char **rest, long *port)
{
    const char *text = strsep(rest, " ");
    bool is_number = text != NULL && text[0] != '\0' && text[strspn(text, "0123456789")] == '\0';
    *port = is_number ? strtol(text, NULL, 10) : -1;
    return is_number && *port <= UINT16_MAX;
}

static int parse_text(struct view bytes, struct sockaddr_storage *source)
{
    char line[V1_MAX_BYTES] = "";
    const uint8_t *end = memchr(bytes.data, '\n', min_u64(bytes.length, V1_MAX_BYTES));
    if (end == NULL) {
        return bytes.length < V1_MAX_BYTES ? 0 : -1;
    }
    int length = (int)(end - bytes.data) + 1;
    if (end[-1] != '\r' || memchr(bytes.data, '\0', (size_t)length) != NULL) {
        return -1;
    }
    memcpy(line, bytes.data, (size_t)length - 2);
    char *rest = line + V1_SIGNATURE.length;
    const char *family = strsep(&rest, " ");
    if (strcmp(family, "UNKNOWN") == 0) {
        return length;
    }
    bool is_ipv6 = strcmp(family, "TCP6") == 0;
    uint8_t hosts[2][sizeof(struct in6_addr)];
    long ports[2];
    if ((!is_ipv6 && strcmp(family, "TCP4") != 0) || !take_host(&rest, is_ipv6, hosts[0]) ||
        !take_host(&rest, is_ipv6, hosts[1]) || !take_port(&rest, &ports[0]) ||
        !take_port(&rest, &ports[1]) || rest != NULL) {
        return -1;
    }
    set_source(source, is_ipv6, hosts[0], (uint16_t)ports[0]);
    return length;
}

static int parse_binary(struct view bytes, struct sockaddr_storage *source)
{
    if (bytes.length < V2_FIXED_BYTES) {
        return 0;
    }
    uint8_t command = bytes.data[12];
    uint8_t family = command == V2_LOCAL ? V2_UNSPEC : bytes.data[13];
    size_t length = V2_FIXED_BYTES + load_be16(bytes.data + 14);
    size_t ports_at =
        V2_FIXED_BYTES + 2 * (family == V2_TCP6 ? sizeof(struct in6_addr) : sizeof(struct in_addr));
    bool has_source = (family == V2_TCP4 || family == V2_TCP6) && length >= ports_at + 4;
    if ((command != V2_LOCAL && command != V2_PROXY) || length > PROXY_HEADER_MAX_BYTES ||
        (!has_source && family != V2_UNSPEC)) {
        return -1;
    }
    if (bytes.length < length) {
        return 0;
    }
    if (has_source) {
        set_source(source, family == V2_TCP6, bytes.data + V2_FIXED_BYTES,
                   load_be16(bytes.data + ports_at));
    }
    return (int)length;
}

int proxy_header_parse(struct view bytes, struct sockaddr_storage *source)
{
    if (view_starts_with(bytes, V1_SIGNATURE)) {
        return parse_text(bytes, source);
    }
    if (view_starts_with(bytes, V2_SIGNATURE)) {
        return parse_binary(bytes, source);
    }
    return view_starts_with(V1_SIGNATURE, bytes) || view_starts_with(V2_SIGNATURE, bytes) ? 0 : -1;
}
