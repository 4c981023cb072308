/* Addresses are compared as numbers, so every spelling of an IPv6 address matches. */
#include "io/acl_host.h"

#include <arpa/inet.h>
#include <assert.h>
#include <string.h>

struct range {
    uint8_t bytes[16];
    unsigned width; /* 32 or 128 */
    unsigned bits;  /* of the prefix */
};

static bool parse_address(struct view text, struct range *range)
{
    char copy[INET6_ADDRSTRLEN] = "";
    if (text.length >= sizeof copy || memchr(text.data, '\0', text.length) != NULL) {
        return false;
    }
    memcpy(copy, text.data, text.length);
    bool is_ipv6 = strchr(copy, ':') != NULL;
    range->width = is_ipv6 ? 128 : 32;
    range->bits = range->width;
    return inet_pton(is_ipv6 ? AF_INET6 : AF_INET, copy, range->bytes) == 1;
}

static bool parse_range(struct view text, struct range *range)
{
    assert(text.data != NULL);
    const uint8_t *slash = memchr(text.data, '/', text.length);
    if (slash == NULL) {
        return parse_address(text, range);
    }
    size_t length = (size_t)(slash - text.data);
    size_t digits = text.length - length - 1;
    if (digits < 1 || digits > 3 || !parse_address(view_slice(text, 0, length), range)) {
        return false;
    }
    range->bits = 0;
    for (size_t i = 1; i <= digits; i++) {
        if (slash[i] < '0' || slash[i] > '9') {
            return false;
        }
        range->bits = range->bits * 10 + (unsigned)(slash[i] - '0');
    }
    return range->bits <= range->width;
}

static bool parse_client(struct view address, struct range *range)
{
    const uint8_t *colon = memrchr(address.data, ':', address.length);
    size_t length = colon != NULL ? (size_t)(colon - address.data) : 0;
    size_t bracket = length >= 2 && address.data[0] == '[';
    return parse_address(view_slice(address, bracket, length - 2 * bracket), range);
}

bool acl_host_matches(struct view host, struct view address)
{
    struct range range;
    struct range client;
    assert(address.data != NULL);
    if (host.length == 1 && host.data[0] == '*') {
        return true;
    }
    if (!parse_range(host, &range) || !parse_client(address, &client) ||
        range.width != client.width) {
        return false;
    }
    unsigned whole = range.bits / 8;
    unsigned rest = range.bits % 8;
    assert(whole + (rest > 0) <= sizeof range.bytes);
    return memcmp(range.bytes, client.bytes, whole) == 0 &&
           (rest == 0 || (range.bytes[whole] ^ client.bytes[whole]) >> (8 - rest) == 0);
}

bool acl_host_is_range(struct view host)
{
    return parse_range(host, &(struct range){0});
}

bool acl_host_is_valid(struct view host)
{
    struct range range;
    return memchr(host.data, '/', host.length) == NULL || parse_range(host, &range);
}
