/* A copy is one acceptance of a record by the partition. The outcome of a transaction is taken from
 * the marker in the topic's own log, not from the intake log that the broker reads. */
#include "tests/sim/cluster/delay/delay_model.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "broker/config/topic_name.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/lost_tails.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/delay/delay_store.h"
#include "io/clock.h"
#include "protocol/control.h"
#include "protocol/record_delay.h"
#include "protocol/records.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_clock.h"

enum { RECORDS_MAX = 20000, PAST_ALL_MS = 4000000 };

enum copy_state { COPY_IN_TRANSACTION, COPY_WAITING, COPY_ENDED };

struct model_record {
    int64_t time_ms;
    int64_t offset; /* of an ordinary record */
    int copies;
    bool is_delayed;
    bool is_relative;
    bool is_overdue; /* its time had passed when it arrived, so it was appended as usual */
};

struct copy {
    uint32_t serial;
    enum copy_state state;
    int64_t producer_id;
    int64_t due_ms;
};

static struct model_record records[RECORDS_MAX];
static struct copy copies[RECORDS_MAX]; /* of delayed records, in the order of the intake log */
static uint32_t record_count;
static uint32_t copy_count;

void delay_model_start(void)
{
    record_count = 0;
    copy_count = 0;
}

bool delay_model_trims(void)
{
    return chosen(CHOICE_DELAY_RETENTION);
}

bool delay_model_is_void(void)
{
    return lost_records_in(DELAY_TOPIC) || lost_records_in(TOPIC_TRANSACTION_STATE);
}

bool delay_model_has_lost_tail(void)
{
    for (int i = 0; i < cluster.count; i++) {
        const struct broker *broker = cluster.nodes[i].broker;
        const struct metadata_cache *metadata = broker != NULL ? broker->shards[0].metadata : NULL;
        const struct topic_image *topic =
            metadata != NULL ? metadata_topic(metadata, VIEW_LITERAL(DELAY_TOPIC)) : NULL;
        if (topic != NULL &&
            lost_tails_find(metadata->cluster->lost_tails, topic->id, 0, 0).epoch > 0) {
            return true;
        }
    }
    return false;
}

int64_t delay_model_time_ms(void)
{
    sim_clock_set(world.now_ns, 0);
    return clock_wall_ms();
}

uint32_t delay_model_add(bool is_delayed, bool is_relative, int64_t time_ms)
{
    assert(record_count < RECORDS_MAX);
    records[record_count] = (struct model_record){time_ms, -1, 0, is_delayed, is_relative};
    return record_count++;
}

uint32_t delay_model_count(void)
{
    return record_count;
}

void delay_model_acknowledged(uint32_t first_serial, uint32_t count, int64_t base_offset)
{
    if (delay_model_is_void()) {
        return;
    }
    bool is_all_delayed = true;
    for (uint32_t i = 0; i < count; i++) {
        const struct model_record *record = &records[first_serial + i];
        world_require(record->copies > 0, "record %u is acknowledged but not committed",
                      first_serial + i);
        bool waits = record->is_delayed && !record->is_overdue;
        world_require(record->is_delayed || record->offset == base_offset + i ||
                          delay_model_trims(),
                      "record %u is at offset %" PRId64 ", but its batch is said to start at "
                      "%" PRId64,
                      first_serial + i, record->offset, base_offset);
        is_all_delayed = is_all_delayed && waits;
    }
    world_require(!is_all_delayed || base_offset == -1, "delayed records get an offset");
}

static void each_record(struct view batch, void (*each)(const struct batch_header *header,
                                                        uint32_t serial, int64_t offset))
{
    struct batch_header header;
    struct buffer scratch = {0};
    struct view bytes = VIEW_EMPTY;
    struct record record;
    if (delay_model_is_void()) {
        return;
    }
    world_require(batch_validate(batch, &header) == STATUS_OK &&
                      batch_unpack(batch, &header, INT32_MAX, &scratch, &bytes) == STATUS_OK,
                  "a batch of the delay topic is invalid");
    struct record_iterator iterator = record_iterator_start(&header, bytes);
    while (!batch_has(&header, BATCH_CONTROL) && record_next(&iterator, &record) == STATUS_OK) {
        uint32_t serial;
        world_require(record.value.length == sizeof serial, "a delayed record has another value");
        memcpy(&serial, record.value.data, sizeof serial);
        world_require(serial < record_count &&
                          record.header_count == (records[serial].is_delayed ? 1 : 0),
                      "record %u has changed", serial);
        world_require(header.producer_id >= 0 || !record_delay_of(&record).is_relative,
                      "record %u is delivered with its relative delay", serial);
        each(&header, serial, record.offset);
    }
    buffer_free(&scratch);
}

/* The record's waiting copy with the earliest time. */
static struct copy *waiting_copy(uint32_t serial)
{
    struct copy *found = NULL;
    for (struct copy *copy = copies; copy < copies + copy_count; copy++) {
        if (copy->serial == serial && copy->state == COPY_WAITING &&
            (found == NULL || copy->due_ms < found->due_ms)) {
            found = copy;
        }
    }
    return found;
}

/* A deposed leader may propose records that its successor has delivered. */
static void check_time(const struct batch_header *header, uint32_t serial, int64_t offset)
{
    const struct copy *copy = waiting_copy(serial);
    (void)offset;
    if (records[serial].is_delayed && header->producer_id >= 0) {
        world_require(!records[serial].is_relative && records[serial].time_ms <= clock_wall_ms(),
                      "record %u is appended before its time", serial);
        return;
    }
    world_require(!records[serial].is_delayed || header->max_timestamp == clock_wall_ms(),
                  "record %u does not have the time of its delivery", serial);
    world_require(copy == NULL || copy->due_ms <= clock_wall_ms() || delay_model_trims(),
                  "record %u is proposed %" PRId64 " ms early", serial,
                  copy->due_ms - clock_wall_ms());
}

void delay_model_proposed(struct view batch)
{
    each_record(batch, check_time);
}

static void count_copy(uint32_t serial)
{
    world_require(++records[serial].copies == 1 || delay_model_trims(),
                  "record %u is accepted twice", serial);
}

static void accepted(const struct batch_header *header, uint32_t serial, int64_t offset)
{
    const struct model_record *record = &records[serial];
    int64_t arrival_ms = header->max_timestamp;
    int64_t due_ms = record->time_ms + (record->is_relative ? arrival_ms + 1 : 0);
    (void)offset;
    world_require(record->is_delayed, "the ordinary record %u is in the intake log", serial);
    count_copy(serial);
    assert(copy_count < RECORDS_MAX);
    copies[copy_count++] = (struct copy){
        serial, batch_has(header, BATCH_TRANSACTIONAL) ? COPY_IN_TRANSACTION : COPY_WAITING,
        header->producer_id, due_ms > arrival_ms ? due_ms : arrival_ms};
}

static void appeared(const struct batch_header *header, uint32_t serial, int64_t offset)
{
    if (!records[serial].is_delayed || header->producer_id >= 0) {
        records[serial].is_overdue = records[serial].is_delayed;
        count_copy(serial);
        records[serial].offset = offset;
        return;
    }
    struct copy *copy = waiting_copy(serial);
    world_require(copy != NULL, "record %u is delivered twice, or without a commit", serial);
    world_require(copy->due_ms <= header->max_timestamp, "record %u is delivered early", serial);
    for (const struct copy *earlier = copies; earlier < copy; earlier++) {
        world_require(earlier->state == COPY_ENDED || earlier->due_ms > copy->due_ms,
                      "record %u is delivered before record %u", serial, earlier->serial);
    }
    copy->state = COPY_ENDED;
    world_say("the delayed record %u is delivered at offset %" PRId64, serial, offset);
}

void delay_model_committed(const struct partition *log, struct view batch)
{
    struct batch_header header;
    int32_t coordinator_epoch;
    bool commits;
    if (log_role_of(log->number) == LOG_INTAKE) {
        each_record(batch, accepted);
    } else if (log_role_of(log->number) == LOG_SCHEDULE) {
        return;
    } else if (batch_read_header(batch, &header) == STATUS_OK &&
               batch_read_marker(batch, &commits, &coordinator_epoch) == STATUS_OK) {
        for (struct copy *copy = copies; copy < copies + copy_count; copy++) {
            if (copy->state == COPY_IN_TRANSACTION && copy->producer_id == header.producer_id) {
                copy->state = commits ? COPY_WAITING : COPY_ENDED;
            }
        }
    } else {
        each_record(batch, appeared);
    }
}

bool delay_model_is_settled(void)
{
    if (delay_model_is_void()) {
        return true;
    }
    int64_t ahead_ms = INT64_MAX;
    for (int i = 0; i < cluster.count; i++) {
        int64_t node_ms = cluster.nodes[i].wall_ahead_ms;
        ahead_ms = node_ms < ahead_ms ? node_ms : ahead_ms;
    }
    int64_t now_ms = delay_model_time_ms() + ahead_ms;
    for (const struct copy *copy = copies; copy < copies + copy_count; copy++) {
        if (copy->state == COPY_IN_TRANSACTION ||
            (copy->state == COPY_WAITING && copy->due_ms <= now_ms)) {
            world_say("the delayed record %u is not delivered", copy->serial);
            return false;
        }
    }
    return true;
}

void delay_model_pass_time(void)
{
    for (int i = 0; i < cluster.count && copy_count > 0; i++) {
        cluster.nodes[i].wall_ahead_ms = PAST_ALL_MS;
    }
}
