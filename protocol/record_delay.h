/* The record headers of delayed delivery, ottla-deliver-at and ottla-delay-ms. A value is a decimal
 * number of milliseconds. If a record has several of these headers, the latest time counts. */
#ifndef OTTLA_PROTOCOL_RECORD_DELAY_H
#define OTTLA_PROTOCOL_RECORD_DELAY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"
#include "protocol/records.h"

#define RECORD_DELAY_MAX_MS ((int64_t)366 * 24 * 60 * 60 * 1000)

enum { RECORD_DELAY_KEY_MAX_BYTES = 16, RECORD_DELAY_VALUE_MAX_BYTES = 20 };

enum delay_header { DELAY_HEADER_NONE, DELAY_HEADER_AT, DELAY_HEADER_RELATIVE };

/* The delay headers of one record. Zeroed: it has none. */
struct record_delay {
    bool is_delayed;
    bool is_malformed;
    bool is_relative; /* it has ottla-delay-ms */
    int64_t at_ms;
    int64_t delay_ms;
};

/* Classifies a header's key. */
enum delay_header delay_header_of(struct view key);

/* Adds the value of a delay header. The null view is malformed. */
void record_delay_add(struct record_delay *delay, enum delay_header header, struct view value);

/* The delay headers of a record that record_next returned. */
struct record_delay record_delay_of(const struct record *record);

/* Whether the time is more than RECORD_DELAY_MAX_MS after the record's arrival. */
bool record_delay_is_too_long(const struct record_delay *delay, int64_t arrival_ms);

/* Whether the record must wait, or has a malformed header. A time in the past delays nothing. */
static inline bool record_delay_waits(const struct record_delay *delay, int64_t arrival_ms)
{
    return delay->is_malformed || delay->is_relative || delay->at_ms > arrival_ms;
}

/* Adds a record that is due to a batch, by its valid body. A relative delay becomes
 * ottla-deliver-at, so that a copy of the record does not wait again. */
void record_delay_deliver(struct batch_builder *builder, struct view body, int64_t due_ms,
                          int64_t now_ms);

/* The due time, which is never before the arrival. */
int64_t record_delay_due_ms(const struct record_delay *delay, int64_t arrival_ms);

#endif
