/* Counts of the error codes in responses, by API. The broker chooses both, so they are few. */
#ifndef OTTLA_BROKER_NET_CLIENTS_ERROR_COUNTS_H
#define OTTLA_BROKER_NET_CLIENTS_ERROR_COUNTS_H

#include "base/buffer.h"

struct error_count {
    int16_t api_key;
    int16_t code;
    uint64_t count;
};

/* Adds to a buffer of struct error_count. */
void error_counts_add(struct buffer *counts, struct error_count added);

/* Adds all entries of another such buffer. */
void error_counts_merge(struct buffer *counts, struct view others);

#endif
