/* The machines see a tail only together with its notification, so none takes a commit for checked
 * while it does not know that groups may have to move. */
#include "broker/coordinator/known_tails.h"

#include <inttypes.h>
#include <string.h>

#include "base/log.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/hosted.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/record_table.h"
#include "messages/metadata_records.h"
#include "messages/ottla_records.h"

enum { MAX_MOVES = 2048 };

static int compare_names(const void *record, const void *other)
{
    const struct topic_record *a = record;
    const struct topic_record *b = other;
    return view_compare(a->name, b->name);
}

static const struct record_order by_name = {&topic_record_type, compare_names};

bool known_tails_exist(const struct hosted *hosted)
{
    const struct known_tails *tails = coordinators_tails(hosted->shard);
    return record_table_count(tails->published) + record_table_count(hosted->reported.tails) > 0;
}

struct uuid known_tails_topic_id(const struct hosted *hosted, struct view name, struct uuid id)
{
    if (!uuid_is_zero(id)) {
        return id;
    }
    const struct topic_image *topic = metadata_topic(hosted->shard->metadata, name);
    if (topic != NULL) {
        return topic->id;
    }
    const struct topic_record *reported =
        record_table_find(hosted->reported.topics, &(struct topic_record){.name = name});
    return reported != NULL ? reported->topic_id : id;
}

struct lost_tail known_tails_find(const struct hosted *hosted, struct uuid topic_id,
                                  int32_t partition, int32_t valid_epoch)
{
    const struct known_tails *tails = coordinators_tails(hosted->shard);
    struct lost_tail a = lost_tails_find(tails->published, topic_id, partition, valid_epoch);
    struct lost_tail b = lost_tails_find(hosted->reported.tails, topic_id, partition, valid_epoch);
    return (struct lost_tail){a.epoch > b.epoch ? a.epoch : b.epoch,
                              a.end_offset < b.end_offset ? a.end_offset : b.end_offset};
}

void known_tails_update(struct shard *shard)
{
    struct known_tails *tails = coordinators_tails(shard);
    struct record_table *published = shard->metadata->cluster->lost_tails;
    if (published != tails->published) {
        record_table_unref(tails->published);
        tails->published = record_table_ref(published);
        coordinators_tails_changed(shard);
    }
}

void known_tails_report(struct hosted *hosted, const struct peer_rewind_request *request)
{
    bool is_changed = false;
    for (int32_t i = 0; i < request->tails_count; i++) {
        const struct peer_rewind_request_tail *tail = &request->tails[i];
        const struct lost_tail_record record = {tail->topic_id, tail->partition, tail->first_epoch,
                                                tail->end_offset};
        if (uuid_is_zero(tail->topic_id) || tail->topic.length > TOPIC_NAME_LONGEST ||
            tail->first_epoch <=
                known_tails_find(hosted, tail->topic_id, tail->partition, 0).epoch) {
            continue;
        }
        is_changed |= lost_tails_add(&hosted->reported.tails, &record);
        if (metadata_topic(hosted->shard->metadata, tail->topic) == NULL) {
            record_table_put(
                &hosted->reported.topics, &by_name,
                &(struct topic_record){.name = tail->topic, .topic_id = tail->topic_id});
        }
    }
    if (is_changed && hosted->state == HOSTED_READY) {
        hosted_tails_changed(hosted, NULL);
    }
}

void known_tails_forget(struct reported_tails *reported)
{
    record_table_unref(reported->tails);
    record_table_unref(reported->topics);
    *reported = (struct reported_tails){0};
}

void known_tails_log_move(const struct shard *shard, const struct rewound_group *move)
{
    const struct topic_image *topic = metadata_topic_by_id(shard->metadata, move->topic_id);
    char id[UUID_TEXT_LENGTH + 1];
    uuid_text(move->topic_id, id);
    const struct view name = topic != NULL ? topic->name : view_text(id);
    if (move->from_offset < 0) {
        log_warn("rewind",
                 "Removed the members of consumer group %.*s, because the log of %.*s-%d may have "
                 "lost its tail. They rejoin, and continue from the committed offsets.",
                 VIEW_PRINT(move->group), VIEW_PRINT(name), move->partition);
        return;
    }
    log_warn("rewind",
             "Moved %s group %.*s back from offset %" PRId64 " to %" PRId64 " in %.*s-%d, because "
             "the log has lost its tail.",
             move->is_share ? "share" : "consumer", VIEW_PRINT(move->group), move->from_offset,
             move->to_offset, VIEW_PRINT(name), move->partition);
}

static struct rewound_group *moves_of(const struct known_tails *tails, size_t *count)
{
    *count = tails->moves.length / sizeof(struct rewound_group);
    return (struct rewound_group *)(void *)tails->moves.data;
}

/* A leader that has restarted never takes its moves, so the oldest give way. */
void known_tails_add_move(struct shard *shard, const struct rewound_group *move)
{
    struct known_tails *tails = coordinators_tails(shard);
    struct rewound_group copy = *move;
    size_t count;
    struct rewound_group *moves = moves_of(tails, &count);
    known_tails_log_move(shard, move);
    if (count == MAX_MOVES) {
        for (size_t i = 0; i < MAX_MOVES / 2; i++) {
            coordinator_text_free(&moves[i].group);
        }
        tails->moves.length /= 2;
        memcpy(moves, moves + MAX_MOVES / 2, tails->moves.length);
    }
    copy.group = coordinator_text_copy(move->group);
    buffer_append(&tails->moves, &copy, sizeof copy);
}

static const struct peer_rewind_request_tail *tail_of(const struct peer_rewind_request *request,
                                                      const struct rewound_group *move)
{
    for (int32_t i = 0; i < request->tails_count && request->is_share == move->is_share; i++) {
        const struct peer_rewind_request_tail *tail = &request->tails[i];
        if (tail->partition == move->partition && uuid_equal(tail->topic_id, move->topic_id) &&
            (move->from_offset < 0 || tail->end_offset == move->to_offset)) {
            return tail;
        }
    }
    return NULL;
}

void known_tails_take_moves(struct shard *shard, const struct peer_rewind_request *request,
                            struct arena *arena, struct peer_rewind_response *response)
{
    struct known_tails *tails = coordinators_tails(shard);
    size_t count;
    size_t kept = 0;
    struct rewound_group *moves = moves_of(tails, &count);
    response->moves = arena_take(arena, count, sizeof *response->moves);
    for (size_t i = 0; i < count; i++) {
        const struct peer_rewind_request_tail *tail = tail_of(request, &moves[i]);
        if (tail == NULL) {
            moves[kept++] = moves[i];
            continue;
        }
        response->moves[response->moves_count++] = (struct peer_rewind_response_move){
            arena_copy(arena, moves[i].group), tail->number, moves[i].from_offset};
        coordinator_text_free(&moves[i].group);
    }
    tails->moves.length = kept * sizeof *moves;
}

void known_tails_free(struct known_tails *tails)
{
    size_t count;
    struct rewound_group *moves = moves_of(tails, &count);
    for (size_t i = 0; i < count; i++) {
        coordinator_text_free(&moves[i].group);
    }
    buffer_free(&tails->moves);
    record_table_unref(tails->published);
}
