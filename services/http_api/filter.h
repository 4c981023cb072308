/* The search conditions of a read. */
#ifndef OTTLA_SERVICES_HTTP_API_FILTER_H
#define OTTLA_SERVICES_HTTP_API_FILTER_H

#include "services/http_api/exchange.h"
#include "client/records/fetcher.h"

/* A record must meet all conditions that are not null. */
struct filter {
    struct view key;      /* equals the key */
    struct view contains; /* is in the key, the value or a header's value */
    struct view header;   /* the key of a header */
    struct view header_value;
    struct strings field;   /* the path to a member of a JSON value; none: no condition */
    const char *equals;     /* that member's text, or its JSON text if it is no string */
    const json_t *parsed;   /* `equals` as JSON; null if it is none */
    struct view plain_name; /* hints: the bytes of the last name and of `equals`; may be empty */
    struct view plain_text;
};

/* Reads the conditions from the query. */
struct filter filter_read(struct exchange *exchange);

/* Whether it has any, and whether a record meets them. */
bool filter_is_set(const struct filter *filter);
bool filter_matches(const struct filter *filter, const struct record *record);

#endif
