/* One attempt: checks the dead-letter topic, creates it if that is allowed, builds a batch, and
 * produces it. The headers and their texts are those of Kafka 4.4, and one with the topic id. */
#include "features/queues/dead_letters.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/quorum/lag/metadata_barrier.h"
#include "broker/replica/read.h"
#include "broker/replica/status.h"
#include "features/queues/leader.h"
#include "features/queues/shard_state.h"
#include "broker/metadata/group_config.h"
#include "broker/metadata/topic_image.h"
#include "broker/quorum/auto_create_call.h"
#include "broker/request/declared_topics.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "io/problems.h"
#include "protocol/records.h"

enum { PRODUCE_VERSION = 9, TIMEOUT_MS = 30000 };
enum { RETRY_MS = 250 };
enum { BATCH_MAX_BYTES = 1024 * 1024 };
enum { HEADER_COUNT = 7, RECORD_OVERHEAD_BYTES = 32, HEADER_OVERHEAD_BYTES = 6 };

struct range {
    int64_t first;
    int64_t last;
};

struct dead_letters {
    struct share_leader *leader; /* null: cancelled while a call is in flight */
    struct buffer ranges;        /* struct range: the offsets of the batch */
    bool is_calling;
    struct node_call produce;
    struct controller_call create;
    struct buffer create_body;
    struct replica_reader reader;
    struct shard_timer retry;
    struct metadata_barrier barrier;
};

static void job_free(struct dead_letters *job)
{
    assert(!job->is_calling);
    shard_timer_stop(&job->retry);
    replica_reader_cancel(&job->reader);
    buffer_free(&job->ranges);
    buffer_free(&job->create_body);
    free(job);
}

static void finish(struct dead_letters *job)
{
    assert(job->leader == NULL || job->leader->dead_letters == job);
    if (job->leader != NULL) {
        job->leader->dead_letters = NULL;
        share_leader_changed(job->leader);
    }
    job_free(job);
}

static struct view text_of(const struct share_leader *leader, enum config_key key)
{
    const struct shard *shard = leader->shard;
    return group_config_text(shard->metadata->cluster, shard->broker->config, leader->group, key);
}

static struct view topic_name(const struct share_leader *leader)
{
    return text_of(leader, GROUP_CONFIG_ERRORS_DEADLETTERQUEUE_TOPIC_NAME);
}

static void retry_due(struct shard_timer *timer)
{
    finish(container_of(timer, struct dead_letters, retry));
}

static void fail(struct dead_letters *job, const char *problem)
{
    assert(job->leader != NULL && !job->is_calling && !job->retry.set);
    const struct share_leader *leader = job->leader;
    problem_hold(PROBLEM_QUEUE_DEAD_LETTER,
                 ABOUT(leader, leader->group, .topic = topic_name(leader), .group = leader->group),
                 "Cannot write a dead letter of share group %.*s to topic %.*s: %s. Its records "
                 "stay in flight, and the write is retried.",
                 VIEW_PRINT(leader->group), VIEW_PRINT(topic_name(leader)), problem);
    job->retry.run = retry_due;
    shard_timer_set(job->leader->shard, &job->retry, RETRY_MS);
}

/* ---- The topic ------------------------------------------------------------------------------ */

static void created(struct controller_call *call, int16_t error, struct view body)
{
    struct dead_letters *job = container_of(call, struct dead_letters, create);
    job->is_calling = false;
    if (job->leader == NULL ||
        metadata_topic(job->leader->shard->metadata, topic_name(job->leader)) != NULL) {
        finish(job);
        return;
    }
    if (error == KAFKA_NONE) {
        error = auto_create_result(call, body);
    }
    fail(job, kafka_error_name(error != KAFKA_NONE ? error : KAFKA_UNKNOWN_TOPIC_OR_PARTITION));
}

static void create_topic(struct dead_letters *job)
{
    assert(!job->is_calling);
    if (declared_topics_claim(job->leader->shard->broker, topic_name(job->leader))) {
        fail(job, "it is being created from the init file");
        return;
    }
    struct create_topics_request_creatable_topic_config configs[] = {
        {VIEW_LITERAL("errors.deadletterqueue.group.enable"), VIEW_LITERAL("true")},
        {VIEW_LITERAL("message.timestamp.type"), VIEW_LITERAL("CreateTime")}};
    struct create_topics_request_creatable_topic topic = {.name = topic_name(job->leader),
                                                          .num_partitions = -1,
                                                          .replication_factor = -1,
                                                          .configs = configs,
                                                          .configs_count =
                                                              sizeof configs / sizeof *configs};
    job->is_calling = true;
    job->create.done = created;
    auto_create_call_as(job->leader->shard, &job->create, &topic, &job->create_body);
}

/* Why the topic, which is null if it does not exist, cannot be used or created; null if it can. */
static const char *problem_of(const struct share_leader *leader, const struct topic_image *topic)
{
    struct view name = topic_name(leader);
    if (view_starts_with(name, VIEW_LITERAL("__")) ||
        !view_starts_with(name, text_of(leader, CONFIG_ERRORS_DEADLETTERQUEUE_TOPIC_NAME_PREFIX))) {
        return "its name does not start with errors.deadletterqueue.topic.name.prefix";
    }
    if (topic == NULL) {
        struct view creates =
            text_of(leader, CONFIG_ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE);
        return view_is(creates, "true") ? NULL : "it does not exist";
    }
    const struct topic_override *enabled = topic_override_find(
        topic->overrides, topic->override_count, TOPIC_CONFIG_ERRORS_DEADLETTERQUEUE_GROUP_ENABLE);
    if (enabled == NULL || !view_is(enabled->value, "true")) {
        return "it lacks errors.deadletterqueue.group.enable=true";
    }
    return topic->partition_count > 0 ? NULL : "it has no partitions yet";
}

/* ---- The original records ------------------------------------------------------------------- */

/* Reads records in ascending order from a copy of some batches of the log. */
struct originals {
    struct read_copy copy; /* has all records from the first dead letter to its next offset */
    struct view left;      /* its batches, from the one with the latest original */
    struct batch_reader reader;
    bool must_wait; /* for the reader's next attempt */
};

/* Records that retention has deleted get letters without a copy. */
static enum read_outcome read_originals(struct dead_letters *job, struct originals *originals,
                                        struct partition *partition, int64_t from)
{
    int64_t start = partition_start_offset(partition);
    if (from < start || from >= replica_end(partition, READ_UNCOMMITTED)) {
        originals->copy.next_offset = from < start ? start : INT64_MAX;
        return READ_OK;
    }
    const struct read_request request = {
        .offset = from, .max_bytes = BATCH_MAX_BYTES, .whole_first = true};
    enum read_outcome outcome =
        replica_read_copy(&job->reader, partition, &request, &originals->copy);
    originals->left = buffer_view(&originals->copy.batches);
    return outcome;
}

/* STATUS_NOT_FOUND if the log no longer has the record. Else as batch_reader_find. */
static enum status find_original(struct originals *originals, int64_t offset)
{
    struct view rest = originals->left;
    struct view batch;
    struct batch_header header;
    assert(offset >= 0 && offset < originals->copy.next_offset);
    do {
        originals->left = rest;
        if (batch_next(&rest, &batch, &header) != STATUS_OK) {
            return STATUS_NOT_FOUND;
        }
    } while (batch_last_offset(&header) < offset);
    enum status status = batch_reader_find(&originals->reader, batch, &header, offset, INT64_MIN);
    bool has_record = status == STATUS_OK || status == STATUS_LIMIT;
    originals->must_wait = status == STATUS_BUSY;
    return has_record && originals->reader.record.offset != offset ? STATUS_NOT_FOUND : status;
}

/* ---- The batch ------------------------------------------------------------------------------ */

struct letter_batch {
    struct batch_builder builder;
    struct view source; /* the topic of the share partition */
    size_t max_bytes;   /* of the dead-letter topic */
    bool needs_keys;    /* it is compacted */
    const char *problem;
};

/* False if the letter does not fit, has a problem, or its original is not reached yet. */
static bool add_letter(struct letter_batch *batch, struct share_leader *leader,
                       const struct share_run *run, int64_t offset, struct originals *originals)
{
    assert(run->state == SHARE_ARCHIVING && offset >= run->first && offset <= run->last);
    enum { NUMBER_BYTES = 24 };
    char numbers[3][NUMBER_BYTES];
    snprintf(numbers[0], NUMBER_BYTES, "%d", leader->partition);
    snprintf(numbers[1], NUMBER_BYTES, "%" PRId64, offset);
    snprintf(numbers[2], NUMBER_BYTES, "%d", run->deliveries);
    char id[UUID_TEXT_LENGTH + 1];
    uuid_text(leader->topic_id, id);
    const struct record_header headers[HEADER_COUNT] = {
        {VIEW_LITERAL("__dlq.errors.topic"), batch->source},
        {VIEW_LITERAL("__dlq.errors.partition"), view_text(numbers[0])},
        {VIEW_LITERAL("__dlq.errors.offset"), view_text(numbers[1])},
        {VIEW_LITERAL("__dlq.errors.group"), leader->group},
        {VIEW_LITERAL("__dlq.errors.delivery.count"), view_text(numbers[2])},
        {VIEW_LITERAL("__dlq.errors.message"),
         view_text(run->is_rejected ? "Offset rejected by client."
                                    : "Offset delivery count exceeded the threshold.")},
        {VIEW_LITERAL("__dlq.errors.topic.id"), view_text(id)}};
    enum status status = find_original(originals, offset);
    if (status == STATUS_BUSY) {
        return false;
    }
    struct view key = status == STATUS_OK ? originals->reader.record.key : VIEW_NULL;
    struct view value = status == STATUS_OK ? originals->reader.record.value : VIEW_NULL;
    size_t used = batch->builder.records.length;
    size_t bytes = BATCH_HEADER_BYTES + used + RECORD_OVERHEAD_BYTES;
    for (size_t i = 0; i < HEADER_COUNT; i++) {
        bytes += headers[i].key.length + headers[i].value.length + HEADER_OVERHEAD_BYTES;
    }
    bool fits = bytes + key.length + value.length <= batch->max_bytes;
    if (used > 0 && (!fits || used >= BATCH_MAX_BYTES)) {
        return false;
    }
    if (!fits) {
        key = VIEW_NULL;
        value = VIEW_NULL;
    }
    if (bytes > batch->max_bytes || (batch->needs_keys && key.data == NULL)) {
        batch->problem = bytes > batch->max_bytes ? "its max.message.bytes is too low"
                                                  : "it is compacted, and the letter has no key";
        return false;
    }
    if (!fits || (status != STATUS_OK && status != STATUS_NOT_FOUND)) {
        problem_note(
            PROBLEM_QUEUE_LARGE_LETTER,
            ABOUT(.subject = leader->group, .topic = topic_name(leader), .group = leader->group),
            "Cannot write a dead letter of share group %.*s to topic %.*s: the record %s. The "
            "letter has only its headers.",
            VIEW_PRINT(leader->group), VIEW_PRINT(topic_name(leader)),
            !fits || status == STATUS_LIMIT ? "exceeds max.message.bytes" : "cannot be read");
    }
    batch_builder_add(&batch->builder, clock_wall_ms(), key, value, headers, HEADER_COUNT);
    return true;
}

static void add_letters(struct dead_letters *job, struct letter_batch *batch,
                        struct originals *originals)
{
    assert(job->ranges.length == 0);
    const struct share_partition *machine = &job->leader->machine;
    const struct share_run *run = share_partition_dead_letters(machine, 0);
    for (; run != NULL; run = share_partition_dead_letters(machine, run->last + 1)) {
        struct range range = {run->first, run->first - 1};
        while (range.last < run->last && range.last + 1 < originals->copy.next_offset &&
               add_letter(batch, job->leader, run, range.last + 1, originals)) {
            range.last++;
        }
        if (range.last >= range.first) {
            buffer_append(&job->ranges, &range, sizeof range);
        }
        if (range.last < run->last) {
            return;
        }
    }
}

static void produced(struct node_call *call, const void *message)
{
    struct dead_letters *job = container_of(call, struct dead_letters, produce);
    int16_t error = node_call_produced(message).error;
    job->is_calling = false;
    if (job->leader != NULL && error != KAFKA_NONE) {
        fail(job, kafka_error_name(error));
        return;
    }
    problem_clear(PROBLEM_QUEUE_DEAD_LETTER, job->leader);
    const struct range *ranges = (void *)job->ranges.data;
    for (size_t i = 0; job->leader != NULL && i < job->ranges.length / sizeof *ranges; i++) {
        share_partition_archive(&job->leader->machine, ranges[i].first, ranges[i].last);
        job->leader->shard->share->dead_lettered +=
            (uint64_t)(ranges[i].last - ranges[i].first + 1);
    }
    finish(job);
}

static void produce(struct dead_letters *job, const struct topic_image *topic, struct view batch)
{
    assert(!job->is_calling && job->ranges.length > 0 && topic->partition_count > 0);
    job->is_calling = true;
    job->produce = (struct node_call){
        .api_version = PRODUCE_VERSION, .timeout_ms = TIMEOUT_MS, .done = produced};
    node_call_produce(job->leader->shard, &job->produce, topic,
                      job->leader->partition % topic->partition_count, batch);
}

static void write_batch(struct dead_letters *job, struct partition *partition,
                        const struct topic_image *topic, int64_t from)
{
    const struct topic_settings *settings = topic_image_settings(topic);
    const struct topic_image *source = partition_place(partition).topic;
    size_t max_bytes = max_u64(record_limit_bytes(topic_image_settings(source)->max_message_bytes),
                               record_limit_bytes(settings->max_message_bytes));
    struct originals originals = {
        .copy.next_offset = INT64_MAX,
        .reader = {job->leader->shard, source->id, job->leader->partition, max_bytes}};
    enum read_outcome outcome = READ_OK;
    if (view_is(text_of(job->leader, GROUP_CONFIG_ERRORS_DEADLETTERQUEUE_COPY_RECORD_ENABLE),
                "true")) {
        outcome = read_originals(job, &originals, partition, from);
    }
    if (outcome == READ_OK) {
        struct letter_batch batch = {.source = source->name,
                                     .max_bytes = (size_t)settings->max_message_bytes,
                                     .needs_keys = settings->compacts};
        batch_builder_start(&batch.builder);
        add_letters(job, &batch, &originals);
        batch_reader_end(&originals.reader);
        if (job->ranges.length > 0) {
            struct buffer bytes = {0};
            batch_builder_finish(&batch.builder, 0, &bytes);
            produce(job, topic, buffer_view(&bytes));
            buffer_free(&bytes);
        } else if (originals.must_wait) {
            batch_reader_wait(job->leader->shard, &job->reader);
        } else {
            fail(job, batch.problem != NULL ? batch.problem : "the original cannot be read");
        }
    } else if (outcome == READ_FAILED) {
        fail(job, "the original cannot be read");
    }
    buffer_free(&originals.copy.batches);
}

static void attempt_due(struct shard_timer *timer);

static void attempt(struct dead_letters *job)
{
    assert(job->leader != NULL && !job->is_calling);
    struct share_leader *leader = job->leader;
    struct partition *partition = share_leader_partition(leader);
    const struct share_run *run = share_partition_dead_letters(&leader->machine, 0);
    if (partition == NULL || run == NULL) {
        finish(job);
        return;
    }
    /* The group no longer wants dead letters, or an earlier leader had newer metadata. */
    if (topic_name(leader).length == 0) {
        if (metadata_barrier_pass(leader->shard, &job->barrier)) {
            share_partition_drop_letters(&leader->machine);
            finish(job);
        } else {
            job->retry.run = attempt_due;
            shard_timer_set(leader->shard, &job->retry, RETRY_MS);
        }
        return;
    }
    const struct topic_image *topic = metadata_topic(leader->shard->metadata, topic_name(leader));
    const char *problem = problem_of(leader, topic);
    if (problem != NULL) {
        fail(job, problem);
    } else if (topic == NULL) {
        create_topic(job);
    } else {
        write_batch(job, partition, topic, run->first);
    }
}

static void attempt_due(struct shard_timer *timer)
{
    attempt(container_of(timer, struct dead_letters, retry));
}

static void read_woken(struct replica_reader *reader)
{
    attempt(container_of(reader, struct dead_letters, reader));
}

void dead_letters_write(struct share_leader *leader)
{
    assert(leader->state == SHARE_LEADER_ACTIVE && leader->dead_letters == NULL);
    if (share_partition_dead_letters(&leader->machine, 0) != NULL) {
        struct dead_letters *job = memory_new_zero(1, sizeof *job);
        job->leader = leader;
        job->reader.wake = read_woken;
        leader->dead_letters = job;
        attempt(job);
    } else {
        problem_clear(PROBLEM_QUEUE_DEAD_LETTER, leader);
    }
}

void dead_letters_cancel(struct share_leader *leader)
{
    struct dead_letters *job = leader->dead_letters;
    leader->dead_letters = NULL;
    problem_clear(PROBLEM_QUEUE_DEAD_LETTER, leader);
    if (job != NULL) {
        job->leader = NULL;
        if (!job->is_calling) {
            job_free(job);
        }
    }
}
