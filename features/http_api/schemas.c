/* Decoded JSON travels as a string, so that a JavaScript client keeps all digits. */
#include "features/http_api/schemas.h"

#include <assert.h>
#include <event2/http.h>
#include <string.h>

#include "client/records/headers.h"
#include "schema/payload.h"

struct conversions conversions_for_reading(struct exchange *exchange, bool is_search)
{
    struct conversions conversions = {exchange, api_query_flag(exchange, "decode")};
    if (conversions.is_shown || (is_search && api_query(exchange, "decode") == NULL)) {
        conversions.subjects[0] = text_format(exchange->arena, "%s-key", exchange->name);
        conversions.subjects[1] = text_format(exchange->arena, "%s-value", exchange->name);
    }
    return conversions;
}

struct conversions conversions_for_writing(struct exchange *exchange)
{
    static const char *const keys[2][2] = {{"key_subject", "key_message"},
                                           {"value_subject", "value_message"}};
    struct conversions conversions = {exchange};
    for (int i = 0; i < 2; i++) {
        conversions.messages[i] = api_text(exchange, exchange->body, keys[i][1], false);
        conversions.subjects[i] =
            api_text(exchange, exchange->body, keys[i][0], conversions.messages[i] != NULL);
    }
    return conversions;
}

void conversions_free(struct conversions *conversions)
{
    serde_free(conversions->serdes[0]);
    serde_free(conversions->serdes[1]);
}

static bool hold(void *exchange, size_t bytes)
{
    return api_hold(exchange, bytes);
}

static struct serde *serde_of(struct conversions *conversions, int side)
{
    assert(conversions->subjects[side] != NULL);
    if (conversions->serdes[side] == NULL) {
        conversions->serdes[side] =
            serde_new(conversions->exchange->call, hold, conversions->exchange);
    }
    return conversions->serdes[side];
}

bool conversions_decode(struct conversions *conversions, struct record *record)
{
    struct serde_result *results = conversions->results;
    for (int i = 0; i < 2 && conversions->subjects[i] != NULL; i++) {
        struct view *data = i == 0 ? &record->key : &record->value;
        results[i] = serde_decode(serde_of(conversions, i), conversions->subjects[i],
                                  record_last_header(record, payload_headers[i]), *data);
        *data = results[i].output.data != NULL ? results[i].output : *data;
    }
    return results[0].output.data != NULL || results[1].output.data != NULL;
}

size_t conversions_bytes(const struct conversions *conversions)
{
    size_t bytes = 0;
    EACH_OF(result, conversions->results, conversions->is_shown ? 2 : 0) {
        bytes += 2 * (result->error != NULL ? strlen(result->error) : result->output.length);
    }
    return bytes;
}

void conversions_describe(const struct conversions *conversions, json_t *item)
{
    for (int i = 0; i < 2 && conversions->is_shown; i++) {
        const struct serde_result *result = &conversions->results[i];
        const char *name = i == 0 ? "key_decoded" : "value_decoded";
        if (result->error != NULL) {
            json_object_set_new(item, name,
                                json_pack("{so}", "error", json_of_string(result->error)));
        } else if (result->output.data != NULL) {
            json_object_set_new(item, name,
                                json_pack("{so*ssso}", "schema_id",
                                          result->id >= 0 ? json_integer(result->id) : NULL,
                                          "schema_type", result->type, "json",
                                          json_of_text(result->output)));
        }
    }
}

bool conversions_encode(struct conversions *conversions, struct producer_record *record, int index)
{
    struct exchange *exchange = conversions->exchange;
    for (int i = 0; i < 2; i++) {
        struct view *data = i == 0 ? &record->key : &record->value;
        if (conversions->subjects[i] == NULL || data->data == NULL) {
            continue;
        }
        struct serde_result result = serde_encode(
            serde_of(conversions, i), conversions->subjects[i], conversions->messages[i], *data);
        if (result.error != NULL) {
            api_fail(exchange,
                     result.status == HTTP_FORBIDDEN     ? KAFKA_TOPIC_AUTHORIZATION_FAILED
                     : result.status == HTTP_NOTFOUND    ? KAFKA_RESOURCE_NOT_FOUND
                     : result.status == HTTP_SERVUNAVAIL ? KAFKA_LEADER_NOT_AVAILABLE
                                                         : KAFKA_INVALID_RECORD,
                     "Cannot encode the %s of record %d: %s", i == 0 ? "key" : "value", index,
                     result.error);
            return false;
        }
        assert(result.output.data != NULL);
        if (!api_hold(exchange, 4 * result.output.length)) { /* for the copies of its batch */
            return false;
        }
        *data = arena_copy(exchange->arena, result.output);
    }
    return true;
}
