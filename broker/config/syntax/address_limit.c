/* Parser of max.connections.per.ip.overrides. As in Kafka, the count follows the last colon. */
#include "broker/config/syntax/address_limit.h"

#include <arpa/inet.h>
#include <assert.h>
#include <string.h>

#include "base/view_split.h"
#include "broker/config/value.h"

enum status address_limit_next(struct view *rest, struct address_limit *limit)
{
    assert(rest != NULL && limit != NULL);
    struct view entry = VIEW_EMPTY;
    while (entry.length == 0) {
        if (rest->length == 0) {
            return STATUS_NOT_FOUND;
        }
        entry = config_trim(view_take_field(rest, ','));
    }
    const uint8_t *colon = memrchr(entry.data, ':', entry.length);
    if (colon == NULL) {
        return STATUS_INVALID;
    }
    size_t at = (size_t)(colon - entry.data);
    struct view host = config_trim(view_slice(entry, 0, at));
    struct view digits = config_trim(view_slice(entry, at + 1, entry.length - at - 1));
    if (host.length >= 2 && host.data[0] == '[' && host.data[host.length - 1] == ']') {
        host = view_slice(host, 1, host.length - 2);
    }
    int64_t count = -1;
    if (host.length == 0 || host.length >= sizeof limit->host ||
        !config_number_parse(digits, &count) || count < 0 || count > INT32_MAX) {
        return STATUS_INVALID;
    }
    memcpy(limit->host, host.data, host.length);
    limit->host[host.length] = '\0';
    limit->count = (uint32_t)count;
    return STATUS_OK;
}

bool address_limit_is_literal(const struct address_limit *limit)
{
    assert(limit != NULL);
    struct in6_addr address;
    return strcmp(limit->host, "localhost") == 0 ||
           inet_pton(AF_INET, limit->host, &address) == 1 ||
           inet_pton(AF_INET6, limit->host, &address) == 1;
}
