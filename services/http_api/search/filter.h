/* The search conditions of a read. */
#ifndef OTTLA_SERVICES_HTTP_API_SEARCH_FILTER_H
#define OTTLA_SERVICES_HTTP_API_SEARCH_FILTER_H

#include "services/http_api/exchange.h"
#include "client/records/fetcher.h"
#include "protocol/search/json_scan.h"
#include "protocol/search/needle.h"
#include "protocol/search/where.h"

/* A record must meet all conditions that are not null. */
struct filter {
    struct view key;      /* equals the key */
    struct view contains; /* is in the key, the value or a header's value */
    struct view header;   /* the key of a header */
    struct view header_value;
    struct json_step *field; /* the path to a member of a JSON value; null: no condition */
    int32_t step_count;
    const char *equals;   /* that member's text, or its JSON text if it is no string */
    bool ignores_case;    /* in all but the names of `field` */
    struct needle needle; /* of `contains` */
    const struct where *where;

    /* Set by filter_prepare. */
    bool is_prepared;
    const json_t *parsed; /* `equals` as JSON; null if it is none */
    size_t member_bytes;  /* the largest tree of a member that can be equal to that */
    struct view
        plain_name; /* hints: the last name with its closing quote, and `equals`; or empty */
    struct view plain_text;
};

/* Reads the conditions from the query. */
struct filter filter_read(struct exchange *exchange);

/* Parses `equals`, once the broker has let the caller read. False after a failure. */
MUST_USE bool filter_prepare(struct filter *filter, struct exchange *exchange);

/* Whether it has any, and whether a record meets them. The time is linear in the record's size. */
bool filter_is_set(const struct filter *filter);
bool filter_matches(const struct filter *filter, const struct record *record);

#endif
