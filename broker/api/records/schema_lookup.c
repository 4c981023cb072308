/* The cache is direct-mapped. A rejection is not cached, so a new schema is usable at once. */
#include "broker/api/records/schema_lookup.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/memory.h"
#include "broker/api/records/schema_ids.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "io/clock.h"
#include "messages/errors.h"

enum { SLOTS = 4096, APPROVAL_MS = 10000, APPROVED = 200, FIRST_SERVER_ERROR = 500 };

struct question {
    struct uuid topic;
    struct schema_id id;
    uint8_t strategy;
};

_Static_assert(sizeof(struct question) == 35, "it is compared as bytes");

struct schema_cache {
    struct approval {
        struct question question;
        uint64_t until_ms;
    } slots[SLOTS];
};

static struct question last_question(const struct batch_check *check)
{
    assert(check->schema_ids->count > 0);
    struct schema_id id = check->schema_ids->items[check->schema_ids->count - 1];
    return (struct question){check->topic->id, id,
                             check->settings->subject_strategies[id.is_of_value]};
}

static struct approval *slot_of(struct schema_cache *cache, const struct question *question)
{
    uint8_t bytes[sizeof *question];
    uint32_t hash = 0;
    memcpy(bytes, question, sizeof bytes);
    for (size_t i = 0; i < sizeof bytes; i++) {
        hash = hash * 257 + bytes[i];
    }
    return &cache->slots[hash % SLOTS];
}

static struct schema_lookup *new_lookup(struct shard *shard, struct view topic,
                                        const struct question *question)
{
    static const char *const strategies[] = {NULL, "topic", "record", "topic-record"};
    struct schema_lookup *lookup = memory_new_zero(1, sizeof *lookup);
    assert(question->strategy != SUBJECT_NOT_VALIDATED);
    int length = snprintf(lookup->path, sizeof lookup->path, "/validations/%s/%.*s-%s/",
                          strategies[question->strategy], VIEW_PRINT(topic),
                          question->id.is_of_value ? "value" : "key");
    assert(length + 2 * SCHEMA_ID_BYTES < SCHEMA_LOOKUP_PATH_BYTES);
    for (int i = 0; i < SCHEMA_ID_BYTES; i++) {
        length += snprintf(lookup->path + length, 3, "%02x", question->id.bytes[i]);
    }
    lookup->shard = shard;
    return lookup;
}

struct schema_lookup *schema_lookup_next(struct schema_cache **cache, struct shard *shard,
                                         struct batch_check *check)
{
    *cache = *cache != NULL ? *cache : memory_new_zero(1, sizeof **cache);
    for (; check->error == KAFKA_NONE && check->schema_ids->count > 0; check->schema_ids->count--) {
        const struct question question = last_question(check);
        const struct approval *slot = slot_of(*cache, &question);
        if (shard->broker->schemas == NULL) {
            check->error = KAFKA_INVALID_RECORD;
            check->refusal.why = "Schema validation needs ottla.http.listener or "
                                 "ottla.schema.registry.listener on this broker";
        } else if (memcmp(&slot->question, &question, sizeof question) != 0 ||
                   clock_monotonic_ms() >= slot->until_ms) {
            return new_lookup(shard, check->topic->name, &question);
        }
    }
    return NULL;
}

void schema_lookup_apply(struct schema_cache *cache, struct batch_check *check, int status)
{
    const struct question question = last_question(check);
    assert(check->error == KAFKA_NONE && status >= APPROVED);
    struct approval *slot = slot_of(cache, &question);
    bool was_approved = memcmp(&slot->question, &question, sizeof question) == 0;
    if (status == APPROVED || (status >= FIRST_SERVER_ERROR && was_approved)) {
        *slot = (struct approval){question, clock_monotonic_ms() + APPROVAL_MS};
        check->schema_ids->count--;
    } else if (status >= FIRST_SERVER_ERROR) {
        check->error = KAFKA_NOT_ENOUGH_REPLICAS; /* every producer retries this error */
        check->refusal.why = "The Schema Registry is unavailable";
    } else {
        *slot = was_approved ? (struct approval){0} : *slot;
        check->error = KAFKA_INVALID_RECORD;
        check->refusal.why = question.id.is_of_value
                                 ? "A value's schema id is not registered under the topic's subject"
                                 : "A key's schema id is not registered under the topic's subject";
    }
}
