/* Defaults are those of Kafka's Java client, except that consumers refresh metadata sooner. */
#include "client/records/settings.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/channel.h"
#include "client/records/assignor.h"
#include "base/moment.h"
#include "io/clock.h"

#define CLIENTS_PACKAGE "org.apache.kafka.clients."
#define BY_DURATION "by_duration:"

enum { MIB = 1024 * 1024, IDEMPOTENT_MAX_IN_FLIGHT = 5 };

/* Keeps the first error, so that the callers read like a table. */
struct reader {
    struct arena *arena;
    struct props *props;
    const char *error;
};

static const char *const compressions[] = {"none", "gzip", "snappy", "lz4", "zstd", NULL};

const char *settings_compression_name(enum compression compression)
{
    return compression < COMPRESSION_COUNT ? compressions[compression] : "unknown";
}

static void reject(struct reader *reader, const char *message)
{
    assert(message != NULL);
    reader->error = reader->error != NULL ? reader->error : message;
}

static int64_t read_long(struct reader *reader, const char *key, int64_t min, int64_t max,
                         int64_t otherwise)
{
    assert(min <= otherwise && otherwise <= max);
    const char *value = props_take(reader->props, key);
    int64_t number = otherwise;
    if (value != NULL && !text_to_int64(text_trim(reader->arena, value), min, max, &number)) {
        reject(reader, text_format(reader->arena,
                                   "Invalid value %s for configuration %s: expected a number from "
                                   "%" PRId64 " to %" PRId64,
                                   value, key, min, max));
        return otherwise;
    }
    return number;
}

static int32_t read_int(struct reader *reader, const char *key, int32_t min, int32_t otherwise)
{
    return (int32_t)read_long(reader, key, min, INT32_MAX, otherwise);
}

/* Kafka takes any number here. Beyond `max` it has no further effect, or exceeds a bound. */
static int32_t read_capped(struct reader *reader, const char *key, int32_t min, int32_t max,
                           int32_t otherwise)
{
    int64_t number = read_long(reader, key, min, INT64_MAX, otherwise);
    if (number > max && max < INT32_MAX) {
        fprintf(stderr, "WARN %s is lowered to %d, the limit of this tool.\n", key, max);
    }
    return number < max ? (int32_t)number : max;
}

/* The trimmed value, or null if it is not set or blank. */
static const char *read_text(struct reader *reader, const char *key)
{
    const char *value = props_take(reader->props, key);
    value = value != NULL ? text_trim(reader->arena, value) : "";
    return value[0] != '\0' ? value : NULL;
}

/* The position of the value among the null-terminated names. */
static int read_choice(struct reader *reader, const char *key, const char *const *names,
                       int otherwise)
{
    const char *value = props_take(reader->props, key);
    struct strings all = {0};
    for (int i = 0; value != NULL && names[i] != NULL; i++) {
        if (strcasecmp(text_trim(reader->arena, value), names[i]) == 0) {
            return i;
        }
        strings_add(reader->arena, &all, names[i]);
    }
    if (value != NULL) {
        reject(reader,
               text_format(reader->arena, "Invalid value %s for configuration %s: expected %s",
                           value, key, strings_join(reader->arena, all, " or ")));
    }
    return otherwise;
}

static int read_bool(struct reader *reader, const char *key, int otherwise)
{
    return read_choice(reader, key, (const char *const[]){"false", "true", NULL}, otherwise);
}

/* As in Kafka, conflicting settings turn idempotence off unless it was asked for. */
static bool read_idempotence(struct reader *reader, const struct producer_settings *settings)
{
    int asked = read_bool(reader, "enable.idempotence", -1);
    bool is_possible = settings->acks == -1 && settings->retries > 0 &&
                       settings->max_in_flight <= IDEMPOTENT_MAX_IN_FLIGHT;
    if (asked == 1 && !is_possible) {
        reject(reader, "enable.idempotence=true needs acks=all, retries above 0 and "
                       "max.in.flight.requests.per.connection of at most 5");
    }
    return asked != 0 && is_possible;
}

static bool read_partitioner(struct reader *reader)
{
    const char *name = read_text(reader, "partitioner.class");
    bool is_round_robin =
        name != NULL && strcmp(name, CLIENTS_PACKAGE "producer.RoundRobinPartitioner") == 0;
    if (name != NULL && !is_round_robin &&
        strcmp(name, CLIENTS_PACKAGE "producer.internals.DefaultPartitioner") != 0) {
        fprintf(stderr, "WARN partitioner.class is ignored: the class %s cannot be run.\n", name);
    }
    return is_round_robin;
}

static const char *read_producer(struct arena *arena, struct props *props,
                                 struct producer_settings *settings)
{
    static const char *const acks[] = {"0", "1", "all", "-1", NULL};
    struct reader reader = {arena, props};
    int acks_choice = read_choice(&reader, "acks", acks, 2);
    settings->acks = (int16_t)(acks_choice < 2 ? acks_choice : -1);
    settings->ignores_keys = read_bool(&reader, "partitioner.ignore.keys", false);
    settings->is_round_robin = read_partitioner(&reader);
    settings->compression = read_choice(&reader, "compression.type", compressions, 0);
    const char *level = text_format(arena, "compression.%s.level",
                                    settings_compression_name(settings->compression));
    settings->compression_level = read_int(&reader, level, INT32_MIN, COMPRESS_LEVEL_DEFAULT);
    settings->batch_bytes = read_int(&reader, "batch.size", 0, 16384);
    settings->linger_ms = read_capped(&reader, "linger.ms", 0, INT32_MAX, 5);
    settings->max_request_bytes = read_capped(&reader, "max.request.size", 0, 1024 * MIB, MIB);
    settings->buffer_bytes = read_long(&reader, "buffer.memory", 0, INT64_MAX, (int64_t)32 * MIB);
    settings->max_in_flight =
        read_capped(&reader, "max.in.flight.requests.per.connection", 1, CHANNEL_MAX_IN_FLIGHT, 5);
    settings->retries = read_int(&reader, "retries", 0, INT32_MAX);
    settings->delivery_timeout_ms = read_int(&reader, "delivery.timeout.ms", 0, 120000);
    settings->max_block_ms = read_long(&reader, "max.block.ms", 0, INT64_MAX, 60000);
    settings->metadata_max_age_ms =
        read_capped(&reader, "metadata.max.age.ms", 0, INT32_MAX, 300000);
    settings->is_idempotent = read_idempotence(&reader, settings);
    settings->is_exact = false;
    settings->transactional_id = NULL;
    return reader.error;
}

const char *producer_settings_read(struct arena *arena, struct props *props,
                                   struct producer_settings *settings)
{
    const char *error = read_producer(arena, props, settings);
    return error == NULL && props_take(props, "transactional.id") != NULL
               ? "transactional.id is not supported: this tool uses no transactions"
               : error;
}

static const char *read_id(struct reader *reader, const char *key)
{
    const char *id = props_take(reader->props, key);
    if (id != NULL && (id[0] == '\0' || strlen(id) > INT16_MAX)) {
        reject(reader, text_format(reader->arena, "%s must have 1 to 32767 bytes", key));
    }
    return id;
}

const char *producer_settings_read_transactional(struct arena *arena, struct props *props,
                                                 struct producer_settings *settings)
{
    struct reader reader = {arena, props, read_producer(arena, props, settings)};
    settings->transactional_id = read_id(&reader, "transactional.id");
    if (settings->transactional_id != NULL) {
        settings->transaction_timeout_ms = read_int(&reader, "transaction.timeout.ms", 1, 60000);
        if (!settings->is_idempotent) {
            reject(&reader, "A transactional id needs enable.idempotence=true, acks=all, retries "
                            "above 0 and max.in.flight.requests.per.connection of at most 5");
        }
    }
    return reader.error;
}

static int64_t read_reset(struct reader *reader)
{
    static const char *const resets[] = {"latest", "earliest", "none", NULL};
    static const int64_t timestamps[] = {RESET_LATEST, RESET_EARLIEST, RESET_NONE};
    const char *text = read_text(reader, "auto.offset.reset");
    int64_t age_ms = 0;
    if (text == NULL || !text_starts_with(text, BY_DURATION)) {
        return timestamps[read_choice(reader, "auto.offset.reset", resets, 0)];
    }
    if (!moment_parse_duration(text + strlen(BY_DURATION), &age_ms) || age_ms < 0) {
        reject(reader, text_format(reader->arena,
                                   "Invalid value %s for configuration auto.offset.reset: "
                                   "expected a duration such as " BY_DURATION "PT1H",
                                   text));
        return RESET_LATEST;
    }
    int64_t timestamp = clock_wall_ms() - age_ms;
    return timestamp > 0 ? timestamp : RESET_EARLIEST;
}

static void read_assignors(struct reader *reader, struct consumer_settings *settings)
{
    static const char *const classes[ASSIGNOR_COUNT] = {
        CLIENTS_PACKAGE "consumer.RangeAssignor", CLIENTS_PACKAGE "consumer.RoundRobinAssignor",
        CLIENTS_PACKAGE "consumer.StickyAssignor",
        CLIENTS_PACKAGE "consumer.CooperativeStickyAssignor"};
    const char *list = read_text(reader, "partition.assignment.strategy");
    struct strings names = text_split(reader->arena, list != NULL ? list : "", ',');
    struct ints chosen = {0};
    EACH(name, names) {
        int32_t i = 0;
        while (i < ASSIGNOR_COUNT && strcmp(*name, classes[i]) != 0 &&
               strcmp(*name, assignor_name((enum assignor)i)) != 0) {
            i++;
        }
        if (i == ASSIGNOR_COUNT) {
            fprintf(stderr, "WARN partition.assignment.strategy: the class %s cannot be run.\n",
                    *name);
        } else if (!ints_contain(chosen, i)) {
            ints_add(reader->arena, &chosen, i);
        }
    }
    settings->assignor_count = chosen.count > 0 ? chosen.count : ASSIGNOR_COUNT;
    for (int32_t i = 0; i < settings->assignor_count; i++) {
        settings->assignors[i] = (enum assignor)(chosen.count > 0 ? chosen.items[i] : i);
    }
}

/* As in Kafka, the consumer protocol rejects the keys that it leaves to the broker. */
static void read_protocol(struct reader *reader, struct consumer_settings *settings)
{
    static const char *const protocols[] = {"classic", "consumer", NULL};
    static const char *const of_classic[] = {"partition.assignment.strategy",
                                             "heartbeat.interval.ms", "session.timeout.ms", NULL};
    settings->uses_consumer_protocol = read_choice(reader, "group.protocol", protocols, 0);
    if (!settings->uses_consumer_protocol) {
        read_assignors(reader, settings);
        return;
    }
    settings->remote_assignor = read_text(reader, "group.remote.assignor");
    for (const char *const *key = of_classic; *key != NULL; key++) {
        if (read_text(reader, *key) != NULL) {
            reject(reader, text_format(reader->arena,
                                       "%s cannot be set when group.protocol=CONSUMER", *key));
        }
    }
}

const char *consumer_settings_read(struct arena *arena, struct props *props,
                                   struct consumer_settings *settings)
{
    static const char *const isolations[] = {"read_uncommitted", "read_committed", NULL};
    struct reader reader = {arena, props};
    settings->group_id = read_id(&reader, "group.id");
    settings->reset_timestamp = read_reset(&reader);
    settings->reads_committed = read_choice(&reader, "isolation.level", isolations, 0);
    settings->auto_creates_topics = read_bool(&reader, "allow.auto.create.topics", true);
    settings->excludes_internal_topics = read_bool(&reader, "exclude.internal.topics", true);
    settings->fetch_min_bytes = read_int(&reader, "fetch.min.bytes", 0, 1);
    settings->fetch_max_bytes = read_capped(&reader, "fetch.max.bytes", 0, 256 * MIB, 50 * MIB);
    settings->fetch_max_wait_ms = read_int(&reader, "fetch.max.wait.ms", 0, 500);
    settings->partition_max_bytes = read_int(&reader, "max.partition.fetch.bytes", 0, MIB);
    settings->metadata_max_age_ms = read_capped(&reader, "metadata.max.age.ms", 0, INT32_MAX, 5000);
    settings->instance_id = NULL;
    settings->uses_consumer_protocol = false;
    settings->commits = false;
    if (settings->group_id == NULL) {
        return reader.error; /* the remaining keys are reported as unused */
    }
    read_protocol(&reader, settings);
    settings->instance_id = read_id(&reader, "group.instance.id");
    settings->commits = read_bool(&reader, "enable.auto.commit", true);
    settings->commit_interval_ms = read_int(&reader, "auto.commit.interval.ms", 0, 5000);
    settings->session_timeout_ms = read_int(&reader, "session.timeout.ms", 1, 45000);
    settings->heartbeat_interval_ms = read_int(&reader, "heartbeat.interval.ms", 1, 3000);
    settings->rebalance_timeout_ms = read_int(&reader, "max.poll.interval.ms", 1, 300000);
    if (settings->heartbeat_interval_ms >= settings->session_timeout_ms) {
        reject(&reader, "heartbeat.interval.ms must be lower than session.timeout.ms");
    }
    return reader.error;
}

const char *share_settings_read(struct arena *arena, struct props *props,
                                struct share_settings *settings)
{
    static const char *const modes[] = {"batch_optimized", "record_limit", NULL};
    static const char *const of_group[] = {"auto.offset.reset", "isolation.level",
                                           "session.timeout.ms", "heartbeat.interval.ms", NULL};
    static const char *const of_consumers[] = {"enable.auto.commit",
                                               "group.instance.id",
                                               "group.protocol",
                                               "group.remote.assignor",
                                               "partition.assignment.strategy",
                                               NULL};
    struct reader reader = {arena, props};
    for (const char *const *key = of_group; *key != NULL; key++) {
        if (props_take(props, *key) != NULL) {
            reject(&reader, text_format(arena,
                                        "%s cannot be set when using a share group. Set the "
                                        "group config share.%s with kafka-configs.",
                                        *key, *key));
        }
    }
    for (const char *const *key = of_consumers; *key != NULL; key++) {
        if (props_take(props, *key) != NULL) {
            reject(&reader, text_format(arena, "%s cannot be set when using a share group.", *key));
        }
    }
    settings->group_id = read_id(&reader, "group.id");
    settings->auto_creates_topics = read_bool(&reader, "allow.auto.create.topics", true);
    settings->limits_records = read_choice(&reader, "share.acquire.mode", modes, 0);
    settings->max_records = read_int(&reader, "max.poll.records", 1, 500);
    settings->fetch_min_bytes = read_int(&reader, "fetch.min.bytes", 0, 1);
    settings->fetch_max_bytes = read_capped(&reader, "fetch.max.bytes", 0, 256 * MIB, 50 * MIB);
    settings->fetch_max_wait_ms = read_int(&reader, "fetch.max.wait.ms", 0, 500);
    settings->metadata_max_age_ms = read_capped(&reader, "metadata.max.age.ms", 0, INT32_MAX, 5000);
    return reader.error;
}
