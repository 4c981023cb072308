/* Numbers saturate far above any valid time, so that sums of two cannot overflow. */
#include "protocol/record_delay.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/memory.h"

#define AT_KEY "ottla-deliver-at"
#define RELATIVE_KEY "ottla-delay-ms"
#define SATURATED_MS ((int64_t)1 << 56)

enum delay_header delay_header_of(struct view key)
{
    if (view_equal(key, VIEW_LITERAL(AT_KEY))) {
        return DELAY_HEADER_AT;
    }
    return view_equal(key, VIEW_LITERAL(RELATIVE_KEY)) ? DELAY_HEADER_RELATIVE : DELAY_HEADER_NONE;
}

static int64_t saturate(int64_t time_ms)
{
    return time_ms < 0 ? 0 : time_ms > SATURATED_MS ? SATURATED_MS : time_ms;
}

/* -1 if the text is not a number. */
static int64_t parse_ms(struct view text)
{
    int64_t number = 0;
    if (text.length == 0 || text.length > RECORD_DELAY_VALUE_MAX_BYTES) {
        return -1;
    }
    for (size_t i = 0; i < text.length; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return -1;
        }
        number = saturate(number * 10 + (text.data[i] - '0'));
    }
    return number;
}

void record_delay_add(struct record_delay *delay, enum delay_header header, struct view value)
{
    assert(header != DELAY_HEADER_NONE);
    int64_t number = parse_ms(value);
    int64_t *latest = header == DELAY_HEADER_AT ? &delay->at_ms : &delay->delay_ms;
    delay->is_delayed = true;
    delay->is_malformed = delay->is_malformed || number < 0;
    delay->is_relative = delay->is_relative || header == DELAY_HEADER_RELATIVE;
    *latest = number > *latest ? number : *latest;
}

struct record_delay record_delay_of(const struct record *record)
{
    struct record_delay delay = {0};
    struct view headers = record->headers;
    struct record_header header;
    for (int32_t i = 0; i < record->header_count; i++) {
        enum status status = record_next_header(&headers, &header);
        assert(status == STATUS_OK);
        (void)status;
        enum delay_header kind = delay_header_of(header.key);
        if (kind != DELAY_HEADER_NONE) {
            record_delay_add(&delay, kind, header.value);
        }
    }
    return delay;
}

bool record_delay_is_too_long(const struct record_delay *delay, int64_t arrival_ms)
{
    assert(delay->at_ms >= 0 && delay->delay_ms >= 0);
    return delay->delay_ms > RECORD_DELAY_MAX_MS ||
           delay->at_ms > saturate(arrival_ms) + RECORD_DELAY_MAX_MS;
}

void record_delay_deliver(struct batch_builder *builder, struct view body, int64_t due_ms,
                          int64_t now_ms)
{
    struct batch_builder alone;
    struct record record;
    batch_builder_start(&alone);
    batch_builder_add_body(&alone, 0, 0, body);
    struct record_iterator records =
        record_iterator_start(&alone.header, buffer_view(&alone.records));
    if (record_next(&records, &record) != STATUS_OK || !record_delay_of(&record).is_relative) {
        batch_builder_add_body(builder, builder->header.record_count, now_ms, body);
        buffer_free(&alone.records);
        return;
    }
    char due[sizeof "-9223372036854775808"];
    (void)snprintf(due, sizeof due, "%" PRId64, due_ms);
    struct record_header *headers = memory_new_zero((size_t)record.header_count, sizeof *headers);
    int32_t count = 0;
    bool has_time = false;
    for (int32_t i = 0; i < record.header_count &&
                        record_next_header(&record.headers, &headers[count]) == STATUS_OK;
         i++) {
        if (delay_header_of(headers[count].key) == DELAY_HEADER_NONE) {
            count++;
        } else if (!has_time) {
            headers[count++] = (struct record_header){VIEW_LITERAL(AT_KEY), view_text(due)};
            has_time = true;
        }
    }
    batch_builder_add_at(builder, builder->header.record_count, now_ms, record.key, record.value,
                         headers, count);
    memory_free(headers);
    buffer_free(&alone.records);
}

int64_t record_delay_due_ms(const struct record_delay *delay, int64_t arrival_ms)
{
    assert(delay->is_delayed);
    /* The arrival time is rounded down, so a relative delay counts from the next millisecond. */
    int64_t earliest_ms = saturate(arrival_ms) + (delay->is_relative ? delay->delay_ms + 1 : 0);
    return delay->at_ms > earliest_ms ? delay->at_ms : earliest_ms;
}
