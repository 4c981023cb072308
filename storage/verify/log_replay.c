/* A log without a shard or files, whose index entries all stay pending. */
#include "storage/verify/log_replay.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "storage/log_content.h"

struct log_replay {
    struct log_settings settings;
    struct log_content content;
    struct partition_log log;
    struct log_segment *segment;
};

struct log_replay *log_replay_new(void)
{
    struct log_replay *replay = memory_new_zero(1, sizeof *replay);
    replay->settings = log_settings_default();
    replay->log.settings = &replay->settings;
    replay->log.content = &replay->content;
    return replay;
}

void log_replay_free(struct log_replay *replay)
{
    if (replay->segment != NULL) {
        log_segment_free(NULL, replay->segment);
    }
    producer_state_free(replay->log.producers);
    free(replay);
}

struct producer_state *log_replay_producers(struct log_replay *replay)
{
    return partition_log_producers(&replay->log);
}

void log_replay_roll(struct log_replay *replay, int64_t base_offset)
{
    assert(base_offset >= 0);
    if (replay->segment != NULL) {
        log_segment_free(NULL, replay->segment);
    }
    replay->segment = log_segment_new(base_offset, 0);
}

void log_replay_index(struct log_replay *replay, uint64_t position,
                      const struct batch_header *header)
{
    assert(header->base_offset >= replay->segment->base_offset);
    assert(batch_last_offset(header) - replay->segment->base_offset <= INT32_MAX);
    log_segment_index_batch(replay->segment, replay->settings.index_interval_bytes, position,
                            header);
}

void log_replay_producer(struct log_replay *replay, const struct batch_header *header,
                         struct view batch)
{
    assert(batch.data != NULL || !batch_has(header, BATCH_CONTROL));
    log_note_producer(&replay->log, replay->segment, header, batch);
    producer_state_release_history(log_replay_producers(replay), INT64_MAX);
}

struct replayed_indexes log_replay_finish(struct log_replay *replay)
{
    struct log_segment *segment = replay->segment;
    assert(segment != NULL);
    log_segment_end_times(segment);
    return (struct replayed_indexes){buffer_view(&segment->offsets.pending),
                                     buffer_view(&segment->times.pending),
                                     buffer_view(&segment->aborted.pending)};
}
