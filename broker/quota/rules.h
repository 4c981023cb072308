/* The quotas that apply to a client, by Kafka's order of precedence. Pure. */
#ifndef OTTLA_BROKER_QUOTA_RULES_H
#define OTTLA_BROKER_QUOTA_RULES_H

#include <netinet/in.h>

#include "base/view.h"
#include "broker/metadata/record_table.h"
#include "broker/quota/quota.h"
#include "messages/metadata_records.h"

/* The entity types, in the order in which a record lists them. */
#define QUOTA_CLIENT_ID "client-id"
#define QUOTA_IP "ip"
#define QUOTA_USER "user"

/* Clients share a quota if they agree in the names that it is kept per. */
struct quota_limit {
    double rate; /* 0: no quota */
    bool is_per_user;
    bool is_per_client_id;
};

/* The key of a type, such as "producer_byte_rate". */
const char *quota_key(enum quota_type type);

/* The type with this key; QUOTA_TYPES if there is none. */
enum quota_type quota_type_of(struct view key);

/* Whether two records are about the same entity. */
bool quota_entities_equal(const struct client_quota_record *record,
                          const struct client_quota_record *key);

/* Fills the limits from the image's quota table, and returns whether there is any. A null client
 * id counts as an empty one. */
bool quota_rules_find(const struct record_table *quotas, struct view user, struct view client_id,
                      struct quota_limit limits[QUOTA_CLIENT_TYPES]);

/* Parses the name of an ip entity; an IPv4 address becomes a mapped one. */
bool quota_address_parse(struct view name, struct in6_addr *address);

#endif
