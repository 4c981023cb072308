/* The ConfigRecords of the balancer's requests. */
#include "features/balance/requests.h"

#include <assert.h>
#include <stdio.h>

#include "broker/config/value.h"
#include "broker/metadata/replica_list.h"

struct request_subject requests_broker(int32_t id)
{
    struct request_subject subject;
    snprintf(subject.text, sizeof subject.text, "%d", id);
    return subject;
}

struct request_subject requests_topic(struct uuid id)
{
    struct request_subject subject;
    uuid_text(id, subject.text);
    return subject;
}

int32_t requests_get(const struct image *image, const char *name, const char *subject)
{
    struct view text =
        image_config(image, CONFIG_RESOURCE_BALANCE, view_text(subject), view_text(name));
    int64_t value = 0;
    bool is_valid = text.data != NULL && config_number_parse(text, &value) &&
                    value >= REBALANCE_CANCELLED && value <= REPLICA_LIST_MAX;
    return is_valid ? (int32_t)value : 0;
}

void requests_set(const struct image *image, const char *name, const char *subject, int32_t value,
                  struct record_list *records)
{
    char text[16];
    assert(value >= REBALANCE_CANCELLED && value <= REPLICA_LIST_MAX);
    snprintf(text, sizeof text, "%d", value);
    if (requests_get(image, name, subject) != value) {
        const struct config_record record = {CONFIG_RESOURCE_BALANCE, view_text(subject),
                                             view_text(name),
                                             value != 0 ? view_text(text) : VIEW_NULL};
        record_list_add(records, &config_record_type, 0, &record);
    }
}

bool requests_next(const struct image *image, const char *name, size_t *cursor,
                   struct request_subject *subject)
{
    struct image_config config;
    while (image_next_config(image, cursor, &config)) {
        if (config.resource_type == CONFIG_RESOURCE_BALANCE && view_is(config.name, name)) {
            snprintf(subject->text, sizeof subject->text, "%.*s", VIEW_PRINT(config.resource));
            return true;
        }
    }
    return false;
}

bool requests_are_pending(const struct image *image)
{
    struct request_subject subject;
    return requests_get(image, REQUEST_REBALANCE, "") > REBALANCE_NONE ||
           requests_next(image, REQUEST_DRAIN, &(size_t){0}, &subject) ||
           requests_next(image, REQUEST_FACTOR, &(size_t){0}, &subject);
}
