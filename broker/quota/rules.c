/* Eight binary searches, one for each entity that could match. Each key has its own precedence. */
#include "broker/quota/rules.h"

#include <arpa/inet.h>
#include <assert.h>
#include <string.h>

#define MAX_RATE 1e19 /* above every long; it keeps infinity out of the arithmetic */

enum { MAPPED_PREFIX_BYTES = 12 };

enum part { ABSENT, NAMED, DEFAULT };

static const struct {
    enum part user;
    enum part client_id;
} precedence[] = {{NAMED, NAMED},     {NAMED, DEFAULT},  {NAMED, ABSENT}, {DEFAULT, NAMED},
                  {DEFAULT, DEFAULT}, {DEFAULT, ABSENT}, {ABSENT, NAMED}, {ABSENT, DEFAULT}};

const char *quota_key(enum quota_type type)
{
    static const char *const keys[QUOTA_TYPES] = {
        "producer_byte_rate",       "consumer_byte_rate",       "request_percentage",
        "controller_mutation_rate", "connection_creation_rate",
    };
    assert(type < QUOTA_TYPES);
    return keys[type];
}

enum quota_type quota_type_of(struct view key)
{
    enum quota_type type = QUOTA_PRODUCE;
    while (type < QUOTA_TYPES && !view_is(key, quota_key(type))) {
        type++;
    }
    return type;
}

static void add_part(struct client_quota_record *key, const char *type, enum part part,
                     struct view name)
{
    assert(key->entity_count < 2 && name.data != NULL);
    if (part != ABSENT) {
        key->entity[key->entity_count++] = (struct client_quota_record_entity_data){
            view_text(type), part == NAMED ? name : VIEW_NULL};
    }
}

bool quota_entities_equal(const struct client_quota_record *record,
                          const struct client_quota_record *key)
{
    bool is_same = record->entity_count == key->entity_count;
    for (int32_t i = 0; is_same && i < key->entity_count; i++) {
        is_same = view_equal(record->entity[i].entity_type, key->entity[i].entity_type) &&
                  view_equal(record->entity[i].entity_name, key->entity[i].entity_name);
    }
    return is_same;
}

bool quota_rules_find(const struct record_table *quotas, struct view user, struct view client_id,
                      struct quota_limit limits[QUOTA_CLIENT_TYPES])
{
    bool found = false;
    size_t count = record_table_count(quotas);
    memset(limits, 0, QUOTA_CLIENT_TYPES * sizeof *limits);
    for (size_t i = 0; count > 0 && i < sizeof precedence / sizeof *precedence; i++) {
        struct client_quota_record_entity_data parts[2];
        struct client_quota_record key = {.entity = parts, .key = VIEW_EMPTY};
        add_part(&key, QUOTA_CLIENT_ID, precedence[i].client_id,
                 client_id.data != NULL ? client_id : VIEW_EMPTY);
        add_part(&key, QUOTA_USER, precedence[i].user, user);
        for (size_t at = record_table_lower_bound(quotas, &key);
             at < count && quota_entities_equal(record_table_at(quotas, at), &key); at++) {
            const struct client_quota_record *record = record_table_at(quotas, at);
            enum quota_type type = quota_type_of(record->key);
            if (type < QUOTA_CLIENT_TYPES && limits[type].rate == 0 && record->value > 0) {
                limits[type] = (struct quota_limit){
                    record->value < MAX_RATE ? record->value : MAX_RATE,
                    precedence[i].user != ABSENT, precedence[i].client_id != ABSENT};
                found = true;
            }
        }
    }
    return found;
}

bool quota_address_parse(struct view name, struct in6_addr *address)
{
    char text[INET6_ADDRSTRLEN] = "";
    assert(name.data != NULL);
    if (name.length >= sizeof text || memchr(name.data, '\0', name.length) != NULL) {
        return false;
    }
    memcpy(text, name.data, name.length);
    *address = (struct in6_addr){.s6_addr = {[10] = 0xff, [11] = 0xff}};
    return inet_pton(AF_INET, text, address->s6_addr + MAPPED_PREFIX_BYTES) == 1 ||
           inet_pton(AF_INET6, text, address) == 1;
}
