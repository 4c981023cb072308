/* Lookups in the headers of a consumed record. */
#ifndef OTTLA_CLIENT_RECORDS_HEADERS_H
#define OTTLA_CLIENT_RECORDS_HEADERS_H

#include "protocol/records.h"

/* The value of the last header with that name, or the null view. */
static inline struct view record_last_header(const struct record *record, const char *name)
{
    struct view rest = record->headers;
    struct view value = VIEW_NULL;
    struct record_header header;
    for (int32_t i = 0; i < record->header_count && record_next_header(&rest, &header) == STATUS_OK;
         i++) {
        value = view_is(header.key, name) ? header.value : value;
    }
    return value;
}

#endif
