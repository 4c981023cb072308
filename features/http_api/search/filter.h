/* The search conditions of a read. */
#ifndef OTTLA_FEATURES_HTTP_API_SEARCH_FILTER_H
#define OTTLA_FEATURES_HTTP_API_SEARCH_FILTER_H

#include "features/http_api/exchange.h"
#include "client/records/fetcher.h"
#include "protocol/search/needle.h"
#include "protocol/search/where.h"

/* A record must meet all conditions that are not null. */
struct filter {
    struct view key;      /* equals the key */
    struct view contains; /* is in the key, the value or a header's value */
    struct view header;   /* the key of a header */
    struct view header_value;
    bool ignores_case;         /* in all but the names of fields */
    struct needle needle;      /* of `contains` */
    const struct where *field; /* the parameters `field` and `equals` */
    const struct where *where;
};

/* Reads the conditions from the query. */
struct filter filter_read(struct exchange *exchange);

/* Whether it has any, and whether a record meets them. The time is linear in the record's size. */
bool filter_is_set(const struct filter *filter);
bool filter_matches(const struct filter *filter, const struct record *record);

#endif
