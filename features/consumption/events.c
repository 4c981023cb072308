/* An event is a JSON object. Neighbouring offsets with the same action form one range. */
#include "features/consumption/events.h"

#include <inttypes.h>

#include "features/consumption/writer.h"
#include "broker/metadata/topic_image.h"
#include "broker/security/audit.h"
#include "io/clock.h"
#include "messages/api_keys.h"
#include "messages/offset_commit.h"
#include "messages/share_fetch.h"
#include "messages/txn_offset_commit.h"

enum { EVENT_MAX_BYTES = 16 * 1024 }; /* further ranges start another event */

struct range {
    const char *action; /* null: not archived */
    int64_t first;
    int64_t last;
};

bool consumption_is_archived(const struct topic_image *topic)
{
    const struct topic_override *setting =
        topic != NULL && !topic->is_internal
            ? topic_override_find(topic->overrides, topic->override_count,
                                  TOPIC_CONFIG_OTTLA_CONSUMPTION_ARCHIVE_ENABLE)
            : NULL;
    return setting != NULL && view_is(setting->value, "true");
}

static void add_string(struct buffer *out, const char *before, struct view text)
{
    buffer_append_text(out, before);
    audit_quote(out, text.length > 0 ? text : VIEW_NULL);
}

static void add_number(struct buffer *out, const char *before, int64_t number)
{
    char digits[sizeof "-9223372036854775808"];
    snprintf(digits, sizeof digits, "%" PRId64, number);
    buffer_append_text(out, before);
    buffer_append_text(out, number >= 0 ? digits : "null");
}

static struct view member_of(const struct request *request)
{
    switch (request->api_key) {
    case API_OFFSET_COMMIT:
        return ((const struct offset_commit_request *)request->message)->member_id;
    case API_TXN_OFFSET_COMMIT:
        return ((const struct txn_offset_commit_request *)request->message)->member_id;
    case API_SEEK_GROUP:
        return VIEW_NULL;
    case API_SHARE_FETCH:
        return ((const struct share_fetch_request *)request->message)->member_id;
    default:
        assert(request->api_key == API_SHARE_ACKNOWLEDGE);
        return ((const struct share_acknowledge_request *)request->message)->member_id;
    }
}

void consumption_describe_client(const struct request *request, struct buffer *out)
{
    add_string(out, ",\"client_id\":", request->client_id);
    add_string(out, ",\"member_id\":", member_of(request));
    add_string(out, ",\"user\":", request->sender.principal.user);
    add_string(out, ",\"address\":", request->sender.principal.address);
}

static void finish(const struct consumption_source *source, struct buffer *event)
{
    assert(consumption_is_archived(source->topic));
    if (event->length > 0) {
        const struct consumption_place place =
            consumption_place_of(source->topic->id, source->partition);
        buffer_append_text(event, "]}");
        consumption_write(source->shard, &place, buffer_view(event));
    }
    buffer_free(event);
}

static void add_range(const struct consumption_source *source, struct buffer *event,
                      struct range range)
{
    bool is_first = event->length == 0;
    if (range.action == NULL || range.last < 0 || range.last < range.first) {
        return;
    }
    if (is_first) {
        add_number(event, "{\"version\":", CONSUMPTION_VERSION);
        add_number(event, ",\"timestamp\":", clock_wall_ms());
        add_number(event, ",\"sequence\":", (int64_t)source->shard->counters.consumption_events);
        add_string(event, ",\"topic\":", source->topic->name);
        add_number(event, ",\"partition\":", source->partition);
        add_string(event, ",\"group\":", source->group);
        buffer_append(event, source->client.data, source->client.length);
    }
    add_string(event, is_first ? ",\"ranges\":[[" : ",[", view_text(range.action));
    add_number(event, ",", range.first);
    add_number(event, ",", range.last);
    buffer_append_text(event, "]");
    if (event->length >= EVENT_MAX_BYTES) {
        finish(source, event);
    }
}

void consumption_committed(const struct consumption_source *source, int64_t previous,
                           int64_t offset)
{
    struct buffer event = {0};
    assert(previous != offset);
    if (offset >= 0) {
        add_range(source, &event,
                  previous < offset ? (struct range){"committed", previous, offset - 1}
                                    : (struct range){"rewound", offset, previous - 1});
    }
    finish(source, &event);
}

void consumption_missed(const struct consumption_source *source, const struct GAP *gap)
{
    struct consumption_source with_cause = *source;
    struct buffer cause = {0};
    struct buffer event = {0};
    add_string(&cause, ",\"cause\":", view_text(gap_cause_name(gap->cause)));
    with_cause.client = buffer_view(&cause);
    add_range(&with_cause, &event, (struct range){"missed", gap->first, gap->end - 1});
    finish(source, &event);
    buffer_free(&cause);
}

void consumption_acknowledged(const struct consumption_source *source, int64_t start_offset,
                              const struct SHARE_ACKNOWLEDGEMENT *batches, int32_t count)
{
    static const char *const actions[SHARE_RENEW + 1] = {
        [SHARE_ACCEPT] = "accepted", [SHARE_RELEASE] = "released", [SHARE_REJECT] = "rejected"};
    struct buffer event = {0};
    struct range range = {0};
    assert(start_offset >= 0);
    for (const struct SHARE_ACKNOWLEDGEMENT *batch = batches; batch < batches + count; batch++) {
        for (int32_t i = 0; i < batch->acknowledge_types_count; i++) {
            int64_t first = batch->first_offset + i;
            int64_t last = batch->acknowledge_types_count == 1 ? batch->last_offset : first;
            assert(batch->acknowledge_types[i] >= 0 && batch->acknowledge_types[i] <= SHARE_RENEW);
            const char *action = actions[batch->acknowledge_types[i]];
            first = first > start_offset ? first : start_offset;
            if (action != range.action || first - 1 != range.last) {
                add_range(source, &event, range);
                range = (struct range){action, first};
            }
            range.last = last;
        }
    }
    add_range(source, &event, range);
    finish(source, &event);
}
