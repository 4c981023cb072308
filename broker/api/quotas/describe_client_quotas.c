/* DescribeClientQuotas (KIP-546), from the shard's cluster image. */
#include <assert.h>

#include "broker/api/handlers.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/quota/rules.h"
#include "broker/request/request.h"
#include "messages/describe_client_quotas.h"
#include "messages/errors.h"
#include "messages/metadata_records.h"

enum { MATCH_EXACT, MATCH_DEFAULT, MATCH_ANY };

/* Null if the filter is valid. *error is changed only if it is not INVALID_REQUEST. */
static const char *check_filter(const struct describe_client_quotas_request *filter, int16_t *error)
{
    bool has_ip = false;
    for (int32_t i = 0; i < filter->components_count; i++) {
        const struct describe_client_quotas_request_component_data *part = &filter->components[i];
        struct view type = part->entity_type;
        has_ip |= view_is(type, QUOTA_IP);
        for (int32_t k = 0; k < i; k++) {
            if (view_equal(filter->components[k].entity_type, type)) {
                return "The filter has an entity type twice.";
            }
        }
        if (!view_is(type, QUOTA_IP) && !view_is(type, QUOTA_USER) &&
            !view_is(type, QUOTA_CLIENT_ID)) {
            *error = type.length > 0 ? KAFKA_UNSUPPORTED_VERSION : KAFKA_INVALID_REQUEST;
            return "Unknown entity type; the types are user, client-id and ip.";
        }
        if (part->match_type < MATCH_EXACT || part->match_type > MATCH_ANY) {
            return "Unknown match type.";
        }
        if ((part->match_type == MATCH_EXACT) != (part->match.data != NULL)) {
            return "An exact match needs a name, and the other match types take none.";
        }
    }
    return has_ip && filter->components_count > 1
               ? "A filter cannot combine ip with user or client-id."
               : NULL;
}

static bool matches(const struct describe_client_quotas_request *filter,
                    const struct client_quota_record *record)
{
    int32_t matched = 0;
    for (int32_t i = 0; i < filter->components_count; i++) {
        const struct describe_client_quotas_request_component_data *part = &filter->components[i];
        for (int32_t k = 0; k < record->entity_count; k++) {
            matched += view_equal(record->entity[k].entity_type, part->entity_type) &&
                       (part->match_type == MATCH_ANY ||
                        view_equal(record->entity[k].entity_name, part->match));
        }
    }
    return matched == filter->components_count &&
           (!filter->strict || record->entity_count == matched);
}

static void add_entry(struct request *request, const struct client_quota_record *record,
                      struct describe_client_quotas_response_entry_data *entry)
{
    assert(!record->remove && entry->values_count == 0);
    entry->entity_count = record->entity_count;
    entry->entity = request_take(request, (size_t)record->entity_count, sizeof *entry->entity);
    for (int32_t i = 0; i < record->entity_count; i++) {
        entry->entity[i] = (struct describe_client_quotas_response_entity_data){
            record->entity[i].entity_type, record->entity[i].entity_name};
    }
}

/* The values of one entity are neighbours in the table. */
static void describe(struct request *request, const struct record_table *quotas,
                     struct describe_client_quotas_response *response)
{
    size_t count = 0;
    for (size_t i = 0; i < record_table_count(quotas); i++) {
        count += matches(request->message, record_table_at(quotas, i)) ? 1 : 0;
    }
    struct describe_client_quotas_response_value_data *values =
        request_take(request, count, sizeof *values);
    const struct client_quota_record *previous = NULL;
    response->entries = request_take(request, count, sizeof *response->entries);
    response->entries_count = 0;
    for (size_t i = 0; i < record_table_count(quotas); i++) {
        const struct client_quota_record *record = record_table_at(quotas, i);
        if (!matches(request->message, record)) {
            continue;
        }
        if (previous == NULL || !quota_entities_equal(previous, record)) {
            add_entry(request, record, &response->entries[response->entries_count]);
            response->entries[response->entries_count++].values = values;
        }
        *values++ = (struct describe_client_quotas_response_value_data){record->key, record->value};
        response->entries[response->entries_count - 1].values_count++;
        previous = record;
    }
    assert((size_t)response->entries_count <= count);
}

void describe_client_quotas_handle(struct request *request)
{
    struct describe_client_quotas_response response = describe_client_quotas_response_default;
    int16_t error = KAFKA_INVALID_REQUEST;
    const char *why = check_filter(request->message, &error);
    if (why == NULL) {
        describe(request, request->home->metadata->cluster->security.quotas, &response);
    } else {
        response.error_code = error;
        response.error_message = view_text(why);
        response.entries_count = -1;
    }
    request_answer(request, request->home, &response);
}
