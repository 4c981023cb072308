/* Reads records into a response. A position passes only records that are in the response, and
 * nothing is committed or rebalanced once it has one. A failure after the first record just ends
 * the response; the next read meets it again. */
#include <assert.h>

#include "base/min_max.h"
#include "client/records/membership.h"
#include "io/clock.h"
#include "features/rest_proxy/json.h"
#include "features/rest_proxy/routes.h"
#include "features/rest_proxy/v2/consumers.h"

enum {
    SLICE_MS = 100,
    FETCH_MAX_BYTES = 1024 * 1024,
    FIRST_BATCH_BYTES = 16 * 1024,
};
enum { RESPONSE_PART = 8 }; /* of the memory that one request may have */

struct reading {
    struct rest_exchange *exchange;
    struct consumer *consumer;
    struct fetcher *fetcher;
    struct read_limits limits;
    int64_t count;
    int64_t bytes;     /* of keys and values */
    size_t length;     /* of the response, up to its last whole record */
    int64_t *starts;   /* for each assigned partition, its first offset in the response plus 1 */
    const char *topic; /* that the caller was last found to have Read on */
    struct consumed next;
    struct assigned *unsent; /* the partition of `next`, until that is in the response */
    enum rest_side side;
};

static const char *const media_types[] = {
    [FORMAT_BINARY] = "application/vnd.kafka.binary.v2+json",
    [FORMAT_JSON] = "application/vnd.kafka.json.v2+json",
    [FORMAT_STRING] = "application/vnd.kafka.string.v2+json",
    [FORMAT_AVRO] = "application/vnd.kafka.avro.v2+json",
    [FORMAT_PROTOBUF] = "application/vnd.kafka.protobuf.v2+json",
    [FORMAT_JSONSCHEMA] = "application/vnd.kafka.jsonschema.v2+json",
};

/* False at the end of the Fetch response. */
static bool take_next(struct reading *reading)
{
    enum status status;
    size_t more;
    while ((status = consumer_next(reading->consumer, &reading->next)) == STATUS_LIMIT &&
           (more = fetched_raise_limit(&reading->fetcher->fetched)) > 0) {
        rest_hold(reading->exchange, more);
    }
    rest_check(reading->exchange, status == STATUS_OK || status == STATUS_NOT_FOUND);
    reading->unsent = status == STATUS_OK ? reading->fetcher->current : NULL;
    return reading->unsent != NULL;
}

/* False if the response is full. The first record is taken at any size. */
static bool put_next(struct reading *reading)
{
    struct rest_exchange *exchange = reading->exchange;
    struct http_api_call *call = exchange->call;
    const struct consumed *next = &reading->next;
    const struct assignment *assignment = &reading->fetcher->assignment;
    int64_t bytes = reading->bytes + (int64_t)(next->record.key.length + next->record.value.length);
    if (reading->count > 0 && (bytes > reading->limits.max_bytes ||
                               reading->length > call->max_memory_bytes / RESPONSE_PART)) {
        return false;
    }
    if (reading->starts == NULL) {
        reading->starts = task_take(exchange->task, (size_t)assignment->count, sizeof(int64_t));
    }
    if (reading->topic != next->topic) { /* the instance may have been created from another host */
        rest_authorize(exchange, ACL_READ, ACL_TOPIC, view_text(next->topic));
        reading->topic = next->topic;
    }
    rest_put(exchange, ",{'topic':%s", next->topic);
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        reading->side = side;
        rest_put(exchange, ",%s:", rest_side_names[side]);
        rest_put_decoded(exchange, reading->limits.format, next->topic, side, &next->record);
    }
    rest_put(exchange, ",'partition':%d,'offset':%" PRId64 "}", next->partition,
             next->record.offset);
    rest_hold(exchange, 0);
    if (!call->has_room(call, call->response.length)) {
        task_fail(exchange->task, REST_BUSY, "Other clients have not read their responses yet.");
    }
    int64_t *start = &reading->starts[reading->unsent - assignment->items];
    *start = *start > 0 ? *start : next->record.offset + 1;
    reading->unsent = NULL;
    reading->count++;
    reading->bytes = bytes;
    reading->length = call->response.length;
    return bytes < reading->limits.max_bytes && clock_monotonic_ms() < exchange->end_ms;
}

/* False if the group is still rebalancing or the cluster is unavailable: the read is then empty. */
static bool activate(struct reading *reading)
{
    struct rest_exchange *exchange = reading->exchange;
    assert(reading->count == 0);
    bool is_ready = exchange->instance == NULL || rest_instance_activate(exchange);
    rest_check(exchange,
               is_ready || kafka_error_is_retriable(client_failure(exchange->client).code));
    return is_ready;
}

/* A read whose reservation has grown in this slice is receiving records. If it gave way without
 * any, it would lose its turn for the memory each time. */
static bool ends_early(const struct reading *reading, size_t reserved_before)
{
    const struct rest_exchange *exchange = reading->exchange;
    const struct http_api_call *call = exchange->call;
    bool is_receiving = reading->count == 0 && exchange->reserved_bytes > reserved_before;
    return (reading->limits.min_bytes > 0 &&
            reading->bytes + reading->count >= reading->limits.min_bytes) ||
           atomic_load(&call->is_abandoned) ||
           (exchange->instance != NULL && atomic_load(&exchange->instance->is_wanted)) ||
           (exchange->reserved_bytes > 0 && !is_receiving && call->is_crowded(call));
}

static int count_leaders(struct rest_exchange *exchange, const struct assignment *assignment)
{
    struct ints leaders = {0};
    EACH(assigned, *assignment) {
        if (!ints_contain(leaders, assigned->leader)) {
            ints_add(exchange->arena, &leaders, assigned->leader);
        }
    }
    return leaders.count > 0 ? leaders.count : 1;
}

/* The time starts after the join, so that the first read of an instance has records. */
static void collect(struct task *task, void *context)
{
    struct reading *reading = context;
    struct rest_exchange *exchange = reading->exchange;
    const struct membership *membership = consumer_membership(reading->consumer);
    (void)task;
    if (!activate(reading)) {
        return;
    }
    exchange->fetch_count = count_leaders(exchange, &reading->fetcher->assignment);
    uint64_t end_ms = (uint64_t)min_i64((int64_t)clock_monotonic_ms() + reading->limits.wait_ms,
                                        (int64_t)exchange->end_ms);
    size_t reserved_before;
    do {
        reserved_before = exchange->reserved_bytes;
        if (membership->needs_join && (reading->count > 0 || !activate(reading))) {
            return;
        }
        rest_check(exchange, consumer_fetch(reading->consumer, clock_monotonic_ms() + SLICE_MS));
        while (take_next(reading)) {
            if (!put_next(reading)) {
                return;
            }
        }
    } while (clock_monotonic_ms() < end_ms && !ends_early(reading, reserved_before));
}

/* The client has gone, so its next read gets these records. */
static void take_back(struct reading *reading)
{
    struct assignment *assignment = &reading->fetcher->assignment;
    fetcher_restart(reading->fetcher);
    for (int32_t i = 0; i < assignment->count; i++) {
        if (reading->starts[i] > 0) {
            assignment->items[i].position = reading->starts[i] - 1;
        }
    }
    reading->length = strlen("[");
}

static _Noreturn void fail_read(struct task *task, const struct reading *reading)
{
    const struct consumed *next = &reading->next;
    const char *context = "";
    bool is_busy = reading->exchange->shortage == REST_BUSY; /* the record is not at fault */
    if (reading->unsent != NULL && !is_busy &&
        (task->code <= TASK_LIMIT || task->code == REST_BAD_SCHEMA)) {
        task->code = task->code == TASK_LIMIT ? TASK_LIMIT : TASK_INVALID;
        context = text_format(reading->exchange->arena,
                              "Cannot read the %s at offset %" PRId64
                              " of %s-%d as %s; seek past it, or use the format binary. ",
                              rest_side_names[reading->side], next->record.offset, next->topic,
                              next->partition, rest_format_names[reading->limits.format]);
    }
    rest_rethrow(task, REST_KAFKA_FINAL, context);
}

static void respond(struct task *task, void *context)
{
    struct reading *reading = context;
    struct http_api_call *call = reading->exchange->call;
    int64_t fetch_bytes =
        min_i64(reading->exchange->proxy->settings.consumer.fetch_max_bytes, FETCH_MAX_BYTES);
    consumer_settings_of(reading->consumer)->fetch_max_bytes =
        (int32_t)min_i64(fetch_bytes, 2 * reading->limits.max_bytes + FIRST_BATCH_BYTES);
    reading->fetcher = consumer_fetcher(reading->consumer);
    fetched_limit(&reading->fetcher->fetched, FIRST_BATCH_BYTES);
    rest_put(reading->exchange, "[");
    reading->length = call->response.length;
    bool is_done = task_try(task, collect, reading);
    if (reading->unsent != NULL) {
        reading->unsent->position = reading->next.record.offset;
    }
    if (!is_done && reading->count == 0) {
        fail_read(task, reading);
    }
    if (reading->count > 0 && atomic_load(&call->is_abandoned)) {
        take_back(reading);
    }
    call->response.length = reading->length;
    call->content_type = media_types[reading->limits.format];
    call->is_final = true;
    struct rest_instance *instance = reading->exchange->instance;
    if (instance != NULL) {
        instance->awaits_commit = reading->count > 0 && !instance->settings.commits;
    }
    rest_put(reading->exchange, "]");
}

/* The parameter, if it is given and not negative. */
static int64_t parameter(struct rest_exchange *exchange, const char *name, int64_t otherwise)
{
    const char *text = props_take(&exchange->query, name);
    int64_t number = -1;
    if (text != NULL && !text_to_int64(text, INT64_MIN, INT64_MAX, &number)) {
        task_reject(exchange->task, "The parameter \"%s\" must be a whole number.", name);
    }
    return number >= 0 ? number : otherwise;
}

static struct read_limits narrow(struct rest_exchange *exchange, struct read_limits limits)
{
    int64_t wait_ms = parameter(exchange, "timeout", 0);
    int64_t max_bytes = parameter(exchange, "max_bytes", 0);
    limits.wait_ms =
        min_i64(min_i64(limits.wait_ms, REST_READ_MAX_MS), wait_ms > 0 ? wait_ms : INT64_MAX);
    limits.max_bytes = min_i64(limits.max_bytes, max_bytes > 0 ? max_bytes : INT64_MAX);
    return limits;
}

/* `preferred`, unless the Accept header names only other formats. */
static enum rest_format accepted_format(struct rest_exchange *exchange, enum rest_format preferred)
{
    const char *header = exchange->call->accepted_type;
    for (int i = 0; i < FORMAT_ANY; i++) {
        enum rest_format format = (preferred + i) % FORMAT_ANY;
        if (rest_format_is_in(exchange->task, format, header)) {
            return rest_format_named(exchange->task, rest_format_names[format], REST_WRONG_FORMAT);
        }
    }
    return preferred;
}

static struct reading start_reading(struct rest_exchange *exchange)
{
    if (exchange->call->is_head) {
        task_fail(exchange->task, REST_BAD_METHOD, "HEAD would drop the records.");
    }
    const struct rest_instance *instance = rest_instance_take(exchange, false);
    enum rest_format format = instance->limits.format;
    if (accepted_format(exchange, format) != format) {
        task_fail(exchange->task, REST_WRONG_FORMAT, "This instance needs Accept: %s.",
                  media_types[format]);
    }
    return (struct reading){exchange, instance->consumer, NULL, narrow(exchange, instance->limits)};
}

void v2_read(struct rest_exchange *exchange)
{
    struct reading reading = start_reading(exchange);
    respond(exchange->task, &reading);
}

void v2_read_topic(struct rest_exchange *exchange)
{
    struct reading reading = start_reading(exchange);
    const struct subscription *subscription = &exchange->instance->subscription;
    const char *topic = exchange->parts[PART_TOPIC];
    if (subscription->manual != NULL) {
        rest_authorize(exchange, ACL_READ, ACL_TOPIC, view_text(topic));
        v2_set_subscription(exchange, (struct strings){&topic, 1}, NULL);
    } else if (subscription->topics.count != 1 || !strings_contain(subscription->topics, topic)) {
        task_fail(exchange->task, REST_SUBSCRIBED, "The instance is subscribed to other topics.");
    }
    respond(exchange->task, &reading);
}

void v2_read_partition(struct rest_exchange *exchange)
{
    const struct rest_settings *defaults = &exchange->proxy->settings;
    const struct subscription subscription = {{&exchange->parts[PART_TOPIC], 1},
                                              NULL,
                                              rest_partition(exchange, rest_topic(exchange))->index,
                                              parameter(exchange, "offset", -1)};
    const struct read_limits limits = {accepted_format(exchange, FORMAT_BINARY),
                                       parameter(exchange, "timeout", defaults->read_ms), 1,
                                       defaults->read_max_bytes};
    struct reading reading = {exchange, .limits = narrow(exchange, limits)};
    struct consumer_settings settings = defaults->consumer;
    settings.group_id = NULL;
    settings.commits = settings.auto_creates_topics = false;
    settings.reset_timestamp = subscription.offset >= 0 ? RESET_NONE : RESET_EARLIEST;
    exchange->call->step_aside(exchange->call);
    exchange->end_ms = clock_monotonic_ms() + REST_READ_MAX_MS + SLICE_MS;
    reading.consumer = consumer_new(exchange->client, &settings, &subscription);
    bool is_done = task_try(exchange->task, respond, &reading);
    if (!consumer_close(reading.consumer, false) || !is_done) {
        rest_rethrow(exchange->task, REST_KAFKA_FINAL, "");
    }
}
