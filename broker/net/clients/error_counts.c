/* An array in the order of first occurrence. */
#include "broker/net/clients/error_counts.h"

#include <string.h>

void error_counts_add(struct buffer *counts, struct error_count added)
{
    struct error_count *all = (void *)counts->data;
    for (size_t i = 0; i < counts->length / sizeof added; i++) {
        if (all[i].api_key == added.api_key && all[i].code == added.code) {
            all[i].count += added.count;
            return;
        }
    }
    buffer_append(counts, &added, sizeof added);
}

void error_counts_merge(struct buffer *counts, struct view others)
{
    struct error_count one;
    for (size_t at = 0; at < others.length; at += sizeof one) {
        memcpy(&one, others.data + at, sizeof one);
        error_counts_add(counts, one);
    }
}
