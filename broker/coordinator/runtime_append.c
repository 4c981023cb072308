/* Appends a machine's batches to its partition and reports their results. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/coordinator/hosted.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/status.h"
#include "io/clock.h"
#include "protocol/records.h"

struct hosted_append {
    struct append append;
    struct mail mail; /* delays a result that came inside the machine's own call */
    struct hosted *hosted;
    uint64_t generation;
    uint64_t batch_id;
    enum kafka_error error;
    bool is_inside;
};

static void report(struct hosted_append *append)
{
    struct hosted *hosted = append->hosted;
    enum kafka_error error = append->error;
    if (append->generation != hosted->generation) {
        assert(append->generation < hosted->generation); /* its machine is gone */
    } else if (error != KAFKA_NONE && hosted->type->failed == NULL) {
        hosted_restart(hosted);
    } else {
        assert(hosted->state == HOSTED_READY);
        int64_t now_ms = hosted_begin_event(hosted);
        if (error == KAFKA_NONE) {
            assert(append->batch_id > hosted->committed_batch_id);
            hosted->committed_batch_id = append->batch_id;
            hosted->type->committed(hosted->machine, append->batch_id, now_ms);
        } else {
            hosted->type->failed(hosted->machine, append->batch_id, error, now_ms);
        }
        hosted_end_event(hosted);
    }
    block_unref(append->append.payload.block);
    free(append);
    assert(hosted->appends > 0);
    hosted->appends--;
    hosted_release(hosted);
}

static void report_later(struct shard *shard, struct mail *mail)
{
    (void)shard;
    report(container_of(mail, struct hosted_append, mail));
}

/* These appends have no deadline and no minimum ISR. An unknown outcome therefore ends the
 * leadership, and the next leader's machine finds the result in the log. */
static int16_t machine_error(enum append_cause cause)
{
    return cause == CAUSE_FENCED        ? KAFKA_INVALID_PRODUCER_EPOCH
           : cause == CAUSE_TRANSACTION ? KAFKA_INVALID_TXN_STATE
                                        : append_error(cause);
}

static void finish(struct hosted_append *append, enum kafka_error error)
{
    struct hosted *hosted = append->hosted;
    append->error = error;
    if (error != KAFKA_NONE && hosted->type->failed == NULL &&
        append->generation == hosted->generation) {
        hosted->has_failed = true;
    }
    if (append->is_inside) {
        append->mail.run = report_later;
        shard_post(hosted->shard, &append->mail);
    } else {
        report(append);
    }
}

static void append_done(struct append *base)
{
    finish(container_of(base, struct hosted_append, append), machine_error(base->outcome.cause));
}

static struct slice build_payload(const struct coordinator_batch *batch)
{
    struct batch_builder builder;
    struct buffer bytes = {0};
    int64_t now_ms = clock_wall_ms();
    batch_builder_start(&builder);
    if (batch->producer_id >= 0) {
        builder.header.attributes |= BATCH_TRANSACTIONAL;
        builder.header.producer_id = batch->producer_id;
        builder.header.producer_epoch = batch->producer_epoch;
    }
    for (size_t i = 0; i < batch->count; i++) {
        const struct coordinator_record *record = &batch->records[i];
        batch_builder_add(&builder, now_ms, record->key, record->value, NULL, 0);
    }
    buffer_extend(&bytes, GROUP_PAYLOAD_PREFIX);
    batch_builder_finish(&builder, 0, &bytes);
    struct block *block = block_copy(buffer_view(&bytes));
    buffer_free(&bytes);
    return slice_of(block, 0, block->capacity);
}

/* The limit follows the topic's max.message.bytes, but is never below the default. */
size_t hosted_max_batch_bytes(void *owner)
{
    const struct hosted *hosted = owner;
    const struct partition_place place = partition_place(hosted->partition);
    size_t setting = (size_t)topic_image_settings(place.topic)->max_message_bytes;
    size_t wanted = setting > COORDINATOR_BATCH_MOST_BYTES ? setting : COORDINATOR_BATCH_MOST_BYTES;
    size_t limit = batch_limit_of_group_bytes(place.group);
    return wanted < limit ? wanted : limit;
}

static bool is_too_large(struct hosted *hosted, const struct coordinator_batch *batch)
{
    size_t bytes = BATCH_HEADER_BYTES;
    for (size_t i = 0; i < batch->count; i++) {
        const struct coordinator_record *record = &batch->records[i];
        bytes += record->key.length + record->value.length + COORDINATOR_RECORD_OVERHEAD_BYTES;
    }
    return bytes > hosted_max_batch_bytes(hosted);
}

void hosted_append(void *owner, const struct coordinator_batch *batch)
{
    struct hosted *hosted = owner;
    assert(hosted->state == HOSTED_READY && batch->count > 0);
    assert(batch->id > hosted->appended_batch_id);
    hosted->appended_batch_id = batch->id;
    if (hosted->has_failed) {
        return; /* it builds on a batch that is not in the log */
    }
    struct hosted_append *append = memory_new_zero(1, sizeof *append);
    append->hosted = hosted;
    append->generation = hosted->generation;
    append->batch_id = batch->id;
    append->append.done = append_done;
    append->is_inside = true;
    hosted->appends++;
    if (is_too_large(hosted, batch)) {
        finish(append, KAFKA_MESSAGE_TOO_LARGE);
    } else {
        append->append.payload = build_payload(batch);
        partition_append(hosted->partition, &append->append);
    }
    append->is_inside = false;
}
