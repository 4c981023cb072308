/* Defaults are those of Kafka's Java client, except that consumers refresh metadata sooner. */
#include "client/records/settings.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "client/channel.h"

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

static const char *read_producer(struct arena *arena, struct props *props,
                                 struct producer_settings *settings)
{
    static const char *const acks[] = {"0", "1", "all", "-1", NULL};
    struct reader reader = {arena, props};
    int acks_choice = read_choice(&reader, "acks", acks, 2);
    settings->acks = (int16_t)(acks_choice < 2 ? acks_choice : -1);
    settings->ignores_keys = read_bool(&reader, "partitioner.ignore.keys", false);
    settings->compression = read_choice(&reader, "compression.type", compressions, 0);
    const char *level = text_format(arena, "compression.%s.level",
                                    settings_compression_name(settings->compression));
    settings->compression_level = read_int(&reader, level, INT32_MIN, COMPRESS_LEVEL_DEFAULT);
    settings->batch_bytes = read_int(&reader, "batch.size", 0, 16384);
    settings->linger_ms = read_int(&reader, "linger.ms", 0, 5);
    settings->max_request_bytes =
        (int32_t)read_long(&reader, "max.request.size", 0, (int64_t)1024 * MIB, MIB);
    settings->buffer_bytes = read_long(&reader, "buffer.memory", 0, INT64_MAX, (int64_t)32 * MIB);
    settings->max_in_flight = (int32_t)read_long(&reader, "max.in.flight.requests.per.connection",
                                                 1, CHANNEL_MAX_IN_FLIGHT, 5);
    settings->retries = read_int(&reader, "retries", 0, INT32_MAX);
    settings->delivery_timeout_ms = read_int(&reader, "delivery.timeout.ms", 0, 120000);
    settings->max_block_ms = read_long(&reader, "max.block.ms", 0, INT64_MAX, 60000);
    settings->metadata_max_age_ms = read_int(&reader, "metadata.max.age.ms", 0, 300000);
    settings->is_idempotent = read_idempotence(&reader, settings);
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

const char *consumer_settings_read(struct arena *arena, struct props *props,
                                   struct consumer_settings *settings)
{
    static const char *const resets[] = {"latest", "earliest", "none", NULL};
    static const int64_t timestamps[] = {RESET_LATEST, RESET_EARLIEST, RESET_NONE};
    static const char *const isolations[] = {"read_uncommitted", "read_committed", NULL};
    struct reader reader = {arena, props};
    settings->group_id = read_id(&reader, "group.id");
    settings->reset_timestamp = timestamps[read_choice(&reader, "auto.offset.reset", resets, 0)];
    settings->reads_committed = read_choice(&reader, "isolation.level", isolations, 0);
    settings->auto_creates_topics = read_bool(&reader, "allow.auto.create.topics", true);
    settings->excludes_internal_topics = read_bool(&reader, "exclude.internal.topics", true);
    settings->fetch_min_bytes = read_int(&reader, "fetch.min.bytes", 0, 1);
    settings->fetch_max_bytes =
        (int32_t)read_long(&reader, "fetch.max.bytes", 0, (int64_t)256 * MIB, (int64_t)50 * MIB);
    settings->fetch_max_wait_ms = read_int(&reader, "fetch.max.wait.ms", 0, 500);
    settings->partition_max_bytes = read_int(&reader, "max.partition.fetch.bytes", 0, MIB);
    settings->metadata_max_age_ms = read_int(&reader, "metadata.max.age.ms", 0, 5000);
    settings->instance_id = NULL;
    settings->commits = false;
    if (settings->group_id == NULL) {
        return reader.error; /* the remaining keys are reported as unused */
    }
    read_choice(&reader, "group.protocol", (const char *const[]){"classic", NULL}, 0);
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
    settings->fetch_max_bytes =
        (int32_t)read_long(&reader, "fetch.max.bytes", 0, (int64_t)256 * MIB, (int64_t)50 * MIB);
    settings->fetch_max_wait_ms = read_int(&reader, "fetch.max.wait.ms", 0, 500);
    settings->metadata_max_age_ms = read_int(&reader, "metadata.max.age.ms", 0, 5000);
    return reader.error;
}
