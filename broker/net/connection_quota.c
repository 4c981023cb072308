/* A token bucket for the connection rate, and a list of per-address limits that is searched
 * linearly: a config value holds a few thousand entries at most. */
#include "broker/net/connection_quota.h"

#include <assert.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/syntax/address_limit.h"

enum { NS_PER_MS = 1000000, NS_PER_S = 1000000000, MAPPED_PREFIX_BYTES = 12 };

static struct in6_addr address_of(const struct sockaddr *address)
{
    if (address->sa_family == AF_INET6) {
        return ((const struct sockaddr_in6 *)(const void *)address)->sin6_addr;
    }
    assert(address->sa_family == AF_INET);
    const struct sockaddr_in *v4 = (const void *)address;
    struct in6_addr mapped = {.s6_addr = {[10] = 0xff, [11] = 0xff}};
    memcpy(mapped.s6_addr + MAPPED_PREFIX_BYTES, &v4->sin_addr, sizeof v4->sin_addr);
    return mapped;
}

/* Adds every address of the host. "localhost" is both loopback addresses, as it is in listeners. */
static bool add_host(struct address_overrides *list, const struct address_limit *limit,
                     bool may_block)
{
    assert(limit->host[0] != '\0');
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                             .ai_flags = may_block ? 0 : AI_NUMERICHOST};
    struct addrinfo *found = NULL;
    const char *host = strcmp(limit->host, "localhost") == 0 ? NULL : limit->host;
    if (getaddrinfo(host, "0", &hints, &found) != 0) {
        return false;
    }
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        list->items = memory_resize(list->items, list->count + 1, sizeof *list->items);
        list->items[list->count++] =
            (struct address_override){address_of(at->ai_addr), limit->count};
    }
    freeaddrinfo(found);
    return true;
}

enum status connection_quota_configure(struct connection_quota *quota, struct view overrides)
{
    assert(quota->configured.count == 0);
    struct address_limit limit;
    while (address_limit_next(&overrides, &limit) == STATUS_OK) {
        if (!add_host(&quota->configured, &limit, true)) {
            log_error("config",
                      "max.connections.per.ip.overrides: cannot resolve %s. Correct or "
                      "remove the entry.",
                      limit.host);
            return STATUS_INVALID;
        }
    }
    return STATUS_OK;
}

void connection_quota_update(struct connection_quota *quota, uint32_t rate, struct view overrides)
{
    assert(quota != NULL && rate <= INT32_MAX);
    quota->rate = rate;
    if (view_equal(overrides, view_text(quota->dynamic_text))) {
        return;
    }
    free(quota->dynamic_text);
    quota->dynamic_text = NULL;
    if (overrides.data != NULL) {
        quota->dynamic_text = view_copy_text(overrides);
    }
    quota->dynamic.count = 0;
    struct address_limit limit;
    enum status status = STATUS_OK;
    while ((status = address_limit_next(&overrides, &limit)) != STATUS_NOT_FOUND) {
        if (status != STATUS_OK || !add_host(&quota->dynamic, &limit, false)) {
            log_warn("config", "Skipped a dynamic entry of max.connections.per.ip.overrides that "
                               "is not of the form IP:count.");
        }
    }
}

bool connection_quota_override(const struct connection_quota *quota, const struct sockaddr *client,
                               uint32_t *count)
{
    assert(client != NULL && count != NULL);
    const struct address_overrides *list =
        quota->dynamic_text != NULL ? &quota->dynamic : &quota->configured;
    struct in6_addr address = address_of(client);
    for (size_t i = list->count; i > 0; i--) { /* the last entry for an address wins */
        if (memcmp(&list->items[i - 1].address, &address, sizeof address) == 0) {
            *count = list->items[i - 1].count;
            return true;
        }
    }
    return false;
}

static int compare_addresses(const void *left, const void *right)
{
    const struct address_override *a = left;
    const struct address_override *b = right;
    return memcmp(&a->address, &b->address, sizeof a->address);
}

void connection_quota_set_address_rates(struct connection_quota *quota, struct record_table *quotas)
{
    struct address_overrides *rates = &quota->address_rates;
    if (quotas == quota->quotas) {
        return;
    }
    record_table_unref(quota->quotas);
    quota->quotas = record_table_ref(quotas);
    quota->default_address_rate = 0;
    rates->count = 0;
    rates->items =
        memory_resize(rates->items, record_table_count(quotas) + 1, sizeof *rates->items);
    for (size_t i = 0; i < record_table_count(quotas); i++) {
        const struct client_quota_record *record = record_table_at(quotas, i);
        struct address_override *next = &rates->items[rates->count];
        if (quota_type_of(record->key) != QUOTA_CONNECTION || record->entity_count != 1 ||
            !(record->value >= 1 && record->value <= INT32_MAX)) {
            continue;
        }
        next->count = (uint32_t)record->value;
        if (record->entity[0].entity_name.data == NULL) {
            quota->default_address_rate = next->count;
        } else if (quota_address_parse(record->entity[0].entity_name, &next->address)) {
            rates->count++;
        }
    }
    qsort(rates->items, rates->count, sizeof *rates->items, compare_addresses);
}

struct quota_verdict connection_quota_admit(const struct connection_quota *quota,
                                            struct quota_ledger *ledger,
                                            const struct sockaddr *client, uint64_t now_ms)
{
    const struct address_overrides *rates = &quota->address_rates;
    const struct address_override key = {address_of(client), quota->default_address_rate};
    const struct address_override *own =
        rates->count > 0 ? bsearch(&key, rates->items, rates->count, sizeof key, compare_addresses)
                         : NULL;
    const struct quota_limit limit = {(own != NULL ? own : &key)->count, .is_per_user = true};
    if (limit.rate == 0) {
        return (struct quota_verdict){.is_admitted = true};
    }
    const struct quota_account account =
        quota_ledger_account(ledger, QUOTA_CONNECTION, limit,
                             (struct view){key.address.s6_addr, sizeof key.address}, VIEW_NULL);
    return quota_ledger_charge(ledger, &account, 1, QUOTA_STRICT, now_ms);
}

static uint64_t paid_to_after_next(const struct connection_quota *quota, uint64_t now_ns)
{
    uint64_t from_ns = quota->paid_to_ns > now_ns ? quota->paid_to_ns : now_ns;
    return from_ns + NS_PER_S / (quota->rate > 0 ? quota->rate : 1);
}

uint32_t connection_quota_delay_ms(const struct connection_quota *quota, uint64_t now_ns)
{
    uint64_t debt_ns = paid_to_after_next(quota, now_ns) - now_ns;
    return debt_ns <= NS_PER_S ? 0 : (uint32_t)((debt_ns - NS_PER_S - 1) / NS_PER_MS + 1);
}

void connection_quota_charge(struct connection_quota *quota, uint64_t now_ns)
{
    quota->paid_to_ns = paid_to_after_next(quota, now_ns);
    assert(quota->paid_to_ns >= now_ns);
}

void connection_quota_free(struct connection_quota *quota)
{
    free(quota->configured.items);
    free(quota->dynamic.items);
    free(quota->address_rates.items);
    record_table_unref(quota->quotas);
    free(quota->dynamic_text);
    *quota = (struct connection_quota){0};
}
