/* Fetch: reads committed batches, waits until there is enough of them (sessions of KIP-227).
 *
 * A read round visits the partitions that their watches cannot serve (fetch_watch.h), takes what
 * there is, and arms the watches. When that is too little, a partition that changes, or the
 * deadline, starts the next round.
 *
 * While a partition's read is pending, the request's later partitions on that shard queue behind
 * it, so no more is loaded than fits the response. A slow read delays no other: its partition is
 * empty until its watch is woken.
 */
#include <assert.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/api/records/fetch_replica.h"
#include "broker/api/records/fetch_state.h"
#include "broker/api/faults/injection.h"
#include "broker/api/handlers.h"
#include "broker/api/legacy/fetch_conversion.h"
#include "broker/api/legacy/versions.h"
#include "broker/api/records/fetch_watch.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/replica/status.h"
#include "broker/request/watch_set.h"
#include "broker/store/remote_node.h"
#include "broker/request/authorize.h"
#include "broker/request/request_quota.h"
#include "broker/request/waiting.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/topic_image.h"
#include "io/clock.h"
#include "messages/errors.h"
#include "protocol/steering.h"

static void read_round(struct fetch *fetch);

static void make_room_for_read(struct fetch *fetch, struct fetch_part *part)
{
    if (part->read == &fetch->no_read) {
        part->read = request_take(fetch->request, 1, sizeof *part->read);
        fetch->is_admitted = false;
    }
}

static void release_read(struct fetch_part *part)
{
    if (part->is_visited) {
        read_result_release(part->read);
        part->mark.is_slow = false;
        part->is_visited = false;
    }
}

/* KIP-595: a reader whose last batch is of an epoch that ended earlier here is told where. One
 * whose epoch is not known here, or who reads below the log's start, is out of range. */
static int16_t look_for_divergence(struct fetch_part *part, const struct partition *partition)
{
    int32_t last_epoch = part->asked.last_fetched_epoch;
    int64_t offset = part->asked.fetch_offset;
    if (last_epoch < 0) {
        return KAFKA_NONE;
    }
    struct log_epoch_end end = partition_epoch_end(partition, last_epoch);
    if (end.epoch < 0 || offset < partition_start_offset(partition)) {
        return KAFKA_OFFSET_OUT_OF_RANGE;
    }
    if (end.epoch < last_epoch || end.end_offset < offset) {
        part->diverging = end;
    }
    return KAFKA_NONE;
}

static bool is_in_log(int64_t offset, const struct partition *partition)
{
    return offset >= partition_start_offset(partition) &&
           offset <= replica_end(partition, READ_UNCOMMITTED);
}

/* A limit as the client gives it; below zero it means nothing at all. */
static size_t bytes_of(int32_t limit)
{
    return limit > 0 ? (size_t)limit : 0;
}

/* False if the part has to wait for the leg's reader. */
static bool read_batches(struct fetch_part *part, struct partition *partition,
                         struct fetch_leg *leg)
{
    size_t limit = min_u64(part->max_bytes, part->fetch->room_bytes);
    size_t most = part->fetch->max_bytes;
    size_t left = most > leg->bytes ? most - leg->bytes : 0;
    bool whole_first = leg->bytes == 0 ||
                       (left > 0 && part->fetch->request->api_version < FETCH_SOFT_LIMIT_VERSION);
    if (left == 0 && !whole_first) { /* a reader who has lost its place need not wait for room */
        part->part.error = is_in_log(part->asked.fetch_offset, partition)
                               ? KAFKA_NONE
                               : fetch_replica_out_of_range(part, partition);
        return true;
    }
    const struct read_request request = {
        .offset = part->asked.fetch_offset,
        .isolation = part->fetch->reads_committed ? READ_COMMITTED : READ_UNCOMMITTED,
        .max_bytes = limit < left ? limit : left,
        .whole_first = whole_first,
        .consumer = (uintptr_t)part->fetch->request->connection};
    struct replica_reader *reader = &leg->reader;
    enum read_outcome outcome = replica_read(reader, partition, &request, part->read);
    part->part.error = reader->error == KAFKA_OFFSET_OUT_OF_RANGE
                           ? fetch_replica_out_of_range(part, partition)
                           : reader->error;
    part->mark.is_slow = reader->is_slow;
    leg->bytes += part->read->batches.total_bytes;
    return outcome != READ_PENDING || reader->is_slow;
}

static void read_part(struct shard *shard, struct part *base);

static void still_leads(struct confirm *confirm, bool leads)
{
    struct fetch_part *part = container_of(confirm, struct fetch_part, confirm);
    part->part.error = KAFKA_NONE;
    part->is_confirmed = leads;
    if (leads) {
        read_part(part->confirm_shard, &part->part);
    } else {
        part->part.error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        fetch_watch_arm(part, NULL);
        part_done(part->confirm_shard, &part->part);
    }
}

/* A reader would begin anew somewhere else on such an answer: only who leads for certain gives it;
 * a follower, which knows less, sends the reader there. Whether it has to be confirmed first. */
static bool wants_confirming(struct shard *shard, struct fetch_part *part,
                             struct partition *partition)
{
    bool moves_reader = part->part.error == KAFKA_OFFSET_OUT_OF_RANGE ||
                        part->diverging.epoch >= 0;
    if (!moves_reader || part->is_confirmed) {
        return false;
    }
    part->diverging.epoch = -1;
    if (!partition_place(partition).leads) {
        part->part.error = KAFKA_NOT_LEADER_OR_FOLLOWER;
        return false;
    }
    part->confirm_shard = shard;
    part->confirm.done = still_leads;
    partition_confirm(partition, &part->confirm);
    return true;
}

static void note_reader(const struct fetch_part *part, struct partition *partition)
{
    const struct log_read *batches = &part->read->batches;
    int64_t offset = part->asked.fetch_offset;
    int64_t next_offset = batches->total_bytes > 0 ? batches->next_offset : offset;
    const struct fetch *fetch = part->fetch;
    replica_note_fetch(partition, (struct fetch_note){fetch->reader, fetch->connection,
                                                      fetch->request->started_ns, offset,
                                                      next_offset});
}

/* Reads the partition into `part`. False if that is pending and has to be repeated. */
static bool try_read(struct fetch_leg *leg, struct fetch_part *part, struct partition *partition)
{
    part->preferred_replica = fetch_replica_nearer(part, partition);
    if (part->preferred_replica < 0) {
        part->part.error = look_for_divergence(part, partition);
        if (part->part.error == KAFKA_NONE && part->diverging.epoch < 0 &&
            !read_batches(part, partition, leg)) {
            return false;
        }
    }
    note_reader(part, partition);
    part->mark = replica_mark(partition, part->mark.is_slow);
    return true;
}

static void note_offsets(struct fetch_part *part, const struct partition *partition)
{
    part->high_watermark = replica_end(partition, READ_UNCOMMITTED);
    part->last_stable = replica_end(partition, READ_COMMITTED);
    part->log_start = partition_start_offset(partition);
}

/* Ending the leg's last part may free the fetch. */
static void read_now(struct shard *shard, struct fetch_leg *leg, struct fetch_part *part)
{
    assert(leg->loading == NULL);
    struct part *base = &part->part;
    struct partition *partition = part_partition(shard, base);
    part->high_watermark = -1;
    part->last_stable = -1;
    part->log_start = -1;
    part->preferred_replica = -1;
    if (partition != NULL) {
        base->error = partition_read_error(partition, part->asked.current_leader_epoch,
                                           part->fetch->any_replica);
    }
    if (base->error == KAFKA_NONE && !try_read(leg, part, partition)) {
        leg->loading = part;
        return;
    }
    replica_reader_cancel(&leg->reader);
    if (partition != NULL && wants_confirming(shard, part, partition)) {
        return;
    }
    if (base->error == KAFKA_NONE) {
        note_offsets(part, partition);
    }
    fetch_watch_arm(part, partition);
    part_done(shard, base);
}

static void read_woken(struct replica_reader *reader)
{
    struct fetch_leg *leg = container_of(reader, struct fetch_leg, reader);
    struct fetch_part *part = leg->loading;
    assert(part != NULL);
    struct shard *shard = part_shard(&part->part);
    leg->loading = NULL;
    while (!list_is_empty(&leg->queue)) {
        read_now(shard, leg, part);
        if (leg->loading != NULL) {
            return;
        }
        part = container_of(list_pop_front(&leg->queue), struct fetch_part, queued);
    }
    read_now(shard, leg, part);
}

static void read_part(struct shard *shard, struct part *base)
{
    struct fetch_part *part = container_of(base, struct fetch_part, part);
    struct fetch_leg *leg = &part->fetch->legs[shard->number];
    if (leg->loading != NULL) {
        list_push_back(&leg->queue, &part->queued);
    } else {
        read_now(shard, leg, part);
    }
}

/* Errors and pending reads are left to the next round. */
static void read_early(struct shard_task *task, struct standing_watch *watch)
{
    struct fetch *fetch = container_of(task, struct fetch, wake);
    struct fetch_part *part = &fetch->early;
    if (!fetch_watch_begin_early(fetch, watch)) {
        return;
    }
    struct shard *shard = broker_shard_of(fetch->request->home->broker, part->part.group_id);
    struct partition *partition =
        replicas_partition(shard->replicas, part->part.group_id, part->part.partition);
    if (partition == NULL || shard_slice_is_over(shard) ||
        partition_read_error(partition, -1, fetch->any_replica) != KAFKA_NONE) {
        return;
    }
    struct fetch_leg *leg = &fetch->legs[shard->number];
    struct quota_span span;
    quota_span_begin(&span, fetch->request, shard);
    leg->bytes = 0;
    part->is_visited =
        read_batches(part, partition, leg) && part->part.error == KAFKA_NONE && !part->mark.is_slow;
    replica_reader_cancel(&leg->reader);
    if (part->is_visited) {
        note_reader(part, partition);
        part->mark = replica_mark(partition, false);
        note_offsets(part, partition);
        fetch_watch_arm(part, partition);
    }
    quota_span_end(&span);
}

static void wake_deferred(struct shard_task *task)
{
    struct fetch *fetch = container_of(task, struct fetch, wake);
    if (!shard_postpones(fetch->request->home, task)) {
        read_round(fetch);
    }
}

static void give_up_waiting(struct fetch *fetch)
{
    fetch->timed_out = true;
    if (fetch->watches != NULL && watch_set_interrupt(fetch->watches)) {
        read_round(fetch);
    }
}

static void deadline_passed(struct shard_timer *timer)
{
    give_up_waiting(container_of(timer, struct fetch, timer));
}

/* The client is gone. */
static void cancelled(struct request *request)
{
    struct fetch *fetch = request->state;
    if (fetch->conversion == NULL || !fetch_conversion_cancel(fetch)) {
        give_up_waiting(fetch);
    }
}

static struct fetch *fetch_of(struct request *request)
{
    return request->state;
}

/* Bytes that count towards min_bytes: those available within the partition's limit. The read itself
 * may be shorter, because it ends at a batch boundary. */
static size_t countable_bytes(const struct fetch_part *part)
{
    uint64_t available = part->read->batches.available_bytes;
    size_t bytes = available < part->max_bytes ? (size_t)available : part->max_bytes;
    return bytes > part->read->batches.total_bytes ? bytes : part->read->batches.total_bytes;
}

/* As in Kafka, a fetch from an old segment never waits: that segment cannot grow. */
static bool is_satisfied(const struct fetch *fetch, bool *has_slow_read)
{
    const struct fetch_request *message = fetch->request->message;
    size_t bytes = 0;
    for (int32_t i = 0; i < fetch->part_count; i++) {
        const struct fetch_part *part = &fetch->parts[i];
        *has_slow_read |= part->mark.is_slow;
        if ((part->part.error != KAFKA_NONE && !part->mark.is_slow) ||
            part->diverging.epoch >= 0 ||
            part->preferred_replica >= 0 || part->read->batches.is_in_old_segment) {
            return true;
        }
        bytes += countable_bytes(part);
    }
    if (*has_slow_read && bytes == 0) {
        return false;
    }
    bool is_empty =
        fetch->session != NULL ? fetch->session->partitions == NULL : fetch->part_count == 0;
    return is_empty || message->max_wait_ms <= 0 ||
           bytes >= bytes_of(message->min_bytes) || bytes >= fetch->max_bytes;
}

static void respond(struct fetch *fetch)
{
    shard_timer_stop(&fetch->timer);
    fetch_answer(fetch);
}

static void converted(struct fetch *fetch, bool reads_again)
{
    if (reads_again) {
        read_round(fetch);
    } else {
        respond(fetch);
    }
}

static void read_done(struct request *request)
{
    struct fetch *fetch = fetch_of(request);
    bool has_slow_read = false;
    if (is_satisfied(fetch, &has_slow_read) || fetch->timed_out || request->connection->closed ||
        (!fetch->is_admitted && !waiting_admits(request))) {
        if (fetch->conversion != NULL) {
            fetch_conversion_start(fetch);
        } else {
            respond(fetch);
        }
        return;
    }
    fetch->is_admitted = true;
    if (fetch->timer.run == NULL) {
        const struct fetch_request *message = request->message;
        const struct remote_node *remote = request->home->broker->remote;
        int64_t wait_ms = has_slow_read && remote != NULL ? remote->fetch_wait_ms : 0;
        wait_ms = wait_ms > message->max_wait_ms ? wait_ms : message->max_wait_ms;
        fetch->timer.run = deadline_passed;
        shard_timer_set(request->home, &fetch->timer, (uint64_t)wait_ms);
    }
    for (int32_t i = 0; i < fetch->part_count; i++) {
        release_read(&fetch->parts[i]); /* the next round reads them again */
    }
    watch_set_wait(fetch->watches, request->home, &fetch->wake, read_early);
}

static void take_parts_of_session(struct fetch *fetch);

static void read_round(struct fetch *fetch)
{
    assert(!fetch->request->answered);
    watch_set_collect(fetch->watches, fetch_session_activate, fetch->session);
    if (fetch->session != NULL && !list_is_empty(&fetch->session->active)) {
        take_parts_of_session(fetch);
    }
    fetch->room_bytes = response_budget_room(fetch->request->home);
    for (int i = 0; i < fetch->request->home->broker->shard_count; i++) {
        fetch->legs[i].bytes = 0;
    }
    fan_out_reset(fetch->fan, read_part, read_done);
    for (int32_t i = 0; i < fetch->part_count; i++) {
        struct fetch_part *part = &fetch->parts[i];
        release_read(part);
        part->diverging.epoch = -1;
        if (part->topic == NULL || fetch_watch_serves(part)) {
            continue;
        }
        make_room_for_read(fetch, part);
        if (fetch_watch_takes_early(part)) {
            struct shard *shard =
                broker_shard_of(fetch->request->home->broker, part->part.group_id);
            fetch->legs[shard->number].bytes = part->read->batches.total_bytes;
        } else {
            part->is_visited = true;
            fan_out_add(fetch->fan, &part->part, part->topic, part->asked.partition);
        }
    }
    release_read(&fetch->early);
    fan_out_go(fetch->fan);
}

/* A fetch that names a replica needs ClusterAction in place of Read, as in Kafka. */
static bool may_read(struct fetch *fetch, struct view topic)
{
    const struct request *request = fetch->request;
    const struct fetch_request *message = request->message;
    if (!request_is_restricted(request)) {
        return true;
    }
    assert(topic.data != NULL); /* the initial authorized_topic is null */
    if (!view_equal(topic, fetch->authorized_topic)) {
        fetch->authorized_topic = topic;
        fetch->is_topic_allowed =
            message->replica_id >= 0 || message->replica_state.replica_id >= 0
                ? request_may_on_cluster(request, request->home, ACL_CLUSTER_ACTION)
                : request_may(request, request->home, ACL_READ, ACL_TOPIC, topic);
    }
    return fetch->is_topic_allowed;
}

/* `may_reuse`: the previous part is of the same topic, and was looked up in this turn. */
static void find_topic(struct fetch *fetch, struct fetch_part *part, bool by_id, bool may_reuse)
{
    const struct metadata_cache *metadata = fetch->request->home->metadata;
    struct topic_image *topic = part > fetch->parts ? part[-1].topic : NULL;
    if (!may_reuse || topic == NULL) {
        topic = by_id ? metadata_topic_by_id(metadata, part->topic_id)
                      : metadata_topic(metadata, part->topic_name);
    }
    if ((topic != NULL || !by_id) && !may_read(fetch, by_id ? topic->name : part->topic_name)) {
        part->part.error = KAFKA_TOPIC_AUTHORIZATION_FAILED;
    } else if (topic == NULL) {
        part->part.error = by_id ? KAFKA_UNKNOWN_TOPIC_ID : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    } else if (part->asked.partition < 0 ||
               part->asked.partition >= topic->partition_count) {
        part->part.error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    } else {
        part->part.error =
            injected_error(fetch->request, topic->name, part->asked.partition, FAULT_BEFORE);
    }
    if (part->part.error == KAFKA_NONE) {
        part->topic = topic_refs_take(&fetch->request->home->metadata->topic_refs, topic);
        fetch_watch_hold(part);
    }
}

static struct fetch_part *next_part(struct fetch *fetch,
                                    const struct fetch_request_fetch_partition *asked)
{
    assert(fetch->parts != NULL);
    struct fetch_part *part = &fetch->parts[fetch->part_count++];
    part->fetch = fetch;
    part->read = &fetch->no_read;
    part->asked = *asked;
    part->max_bytes = bytes_of(asked->partition_max_bytes);
    part->part.partition = asked->partition;
    part->high_watermark = -1;
    part->last_stable = -1;
    part->log_start = -1;
    part->preferred_replica = -1;
    return part;
}

static void take_parts_of_request(struct fetch *fetch)
{
    const struct fetch_request *message = fetch->request->message;
    size_t count = 0;
    for (int32_t t = 0; t < message->topics_count; t++) {
        count += (size_t)message->topics[t].partitions_count;
    }
    fetch->parts = request_take(fetch->request, count, sizeof *fetch->parts);
    for (int32_t t = 0; t < message->topics_count; t++) {
        const struct fetch_request_fetch_topic *topic = &message->topics[t];
        for (int32_t p = 0; p < topic->partitions_count; p++) {
            struct fetch_part *part = next_part(fetch, &topic->partitions[p]);
            part->topic_name = topic->topic;
            part->topic_id = topic->topic_id;
            find_topic(fetch, part, fetch->request->api_version >= 13, p > 0);
        }
    }
}

/* Adds the active partitions. Between rounds no other shard has a part, so they may move. */
static void take_parts_of_session(struct fetch *fetch)
{
    struct fetch_session *session = fetch->session;
    size_t count;
    struct session_partition **listed = fetch_session_list(session, &count);
    size_t before = (size_t)fetch->part_count;
    if (before + count > fetch->part_capacity) {
        const struct fetch_part *old = fetch->parts;
        fetch->part_capacity = 2 * before + count;
        fetch->parts = request_take(fetch->request, fetch->part_capacity, sizeof *fetch->parts);
        fetch->is_admitted = false;
        for (size_t i = 0; i < before; i++) {
            fetch->parts[i] = old[i];
        }
    }
    fetch->authorized_topic = VIEW_NULL;
    for (size_t i = 0; i < count; i++) {
        struct session_partition *partition = listed[i];
        struct fetch_part *part = next_part(fetch, &partition->asked);
        part->remembered = partition;
        part->topic_id = partition->key.topic_id;
        /* The session may change before the answer is written: the name is copied. */
        part->topic_name = arena_copy(&fetch->request->arena, view_text(partition->topic));
        find_topic(fetch, part, session->uses_ids, false);
    }
    memory_free(listed);
}

static void fetch_release(struct request *request)
{
    struct fetch *fetch = fetch_of(request);
    for (int32_t i = 0; i < fetch->part_count; i++) {
        struct fetch_part *part = &fetch->parts[i];
        release_read(part);
        fetch_watch_release(part);
        topic_refs_return(&request->home->metadata->topic_refs, part->topic);
        if (part->remembered != NULL) {
            part->remembered->is_listed = false;
        }
        if (part->remembered != NULL && !part->is_settled) {
            fetch_session_activate(fetch->session, part->remembered);
        }
    }
    if (fetch->conversion != NULL) {
        fetch_conversion_release(fetch);
    }
    if (fetch->watches != NULL) {
        fetch_watches_return(fetch);
    }
    if (fetch->session != NULL) {
        fetch->session->busy = false;
    }
    if (fetch->ends_session) {
        fetch_session_end(request->home->sessions, fetch->session);
    }
}

/* Finds or begins the session; a Kafka error when the client's view of it is out of date. */
static int16_t begin_session(struct fetch *fetch)
{
    const struct fetch_request *message = fetch->request->message;
    struct fetch_sessions *sessions = fetch->request->home->sessions;
    bool uses_ids = fetch->request->api_version >= 13;
    struct fetch_session *session = message->session_id == FETCH_SESSION_NONE
                                        ? NULL
                                        : fetch_session_find(sessions, message->session_id);
    if (message->session_epoch == FETCH_EPOCH_FULL || message->session_epoch == FETCH_EPOCH_FINAL) {
        if (session != NULL && !session->busy) {
            fetch_session_end(sessions, session);
        }
        fetch->new_session = message->session_epoch == FETCH_EPOCH_FULL;
        return KAFKA_NONE;
    }
    if (session == NULL) {
        return KAFKA_FETCH_SESSION_ID_NOT_FOUND;
    }
    if (session->busy || session->epoch != message->session_epoch) {
        return KAFKA_INVALID_FETCH_SESSION_EPOCH;
    }
    if (session->uses_ids != uses_ids) {
        return KAFKA_FETCH_SESSION_TOPIC_ID_ERROR;
    }
    session->epoch = fetch_session_next_epoch(session->epoch);
    session->busy = true;
    session->used_ms = fetch->request->started_ns / 1000000;
    fetch->session = session;
    return KAFKA_NONE;
}

/* A session would keep names that there cannot be, one for each partition. */
static bool can_be_topics(const struct fetch_request *message)
{
    bool can_be = true;
    for (int32_t i = 0; i < message->topics_count; i++) {
        can_be = can_be && message->topics[i].topic.length <= TOPIC_NAME_LONGEST;
    }
    return can_be;
}

static void begin_new_session(struct fetch *fetch)
{
    struct fetch_sessions *sessions = fetch->request->home->sessions;
    fetch->session = fetch_session_new(sessions, fetch->request->api_version >= 13);
    if (fetch->session != NULL) {
        fetch->session->busy = true;
    }
}

/* A session that outgrows its memory ends. Returns the error for its client. */
static int16_t update_session(struct fetch *fetch)
{
    struct request *request = fetch->request;
    struct fetch_sessions *sessions = request->home->sessions;
    struct client_origin origin;
    fetch_session_update(sessions, fetch->session, request->message);
    if (fetch_session_admit(sessions, fetch->session, request_origin(request, &origin))) {
        return KAFKA_NONE;
    }
    fetch_session_end(sessions, fetch->session);
    fetch->session = NULL;
    return fetch->new_session ? KAFKA_NONE : KAFKA_FETCH_SESSION_ID_NOT_FOUND;
}

/* An injected fault may hit any partition. */
static void set_session_terms(const struct fetch *fetch)
{
    const struct request *request = fetch->request;
    const struct session_terms terms = {
        .connection = request->connection,
        .groups_id = request_principal(request)->groups_id,
        .metadata_version = request->home->metadata->version,
        .period = request->injection != NULL ? request->started_ns : fetch->period,
        .mode = (uint64_t)(fetch->reads_committed | fetch->any_replica << 1 | fetch->nearer << 2)};
    fetch_session_set_terms(fetch->session, &terms);
}

/* The shard that all of it is for; the one it came to when there is no such shard. */
static struct shard *shard_of_all(const struct fetch *fetch)
{
    struct shard *home = fetch->request->home;
    struct shard *all = NULL;
    for (int32_t i = 0; i < fetch->part_count; i++) {
        const struct fetch_part *part = &fetch->parts[i];
        if (part->topic == NULL) {
            return home;
        }
        uint64_t group = topic_image_group(part->topic, part->asked.partition)->id;
        struct shard *shard = broker_shard_of(home->broker, group);
        if (all != NULL && shard != all) {
            return home;
        }
        all = shard;
    }
    return all != NULL ? all : home;
}

static void tell_connection(const struct fetch *fetch)
{
    struct connection *connection = fetch->request->connection;
    if (connection == NULL) {
        return;
    }
    if (fetch->session != NULL) {
        connection->session_id = fetch->session->id;
    }
    connection_works_for(connection, shard_of_all(fetch));
}

void fetch_handle(struct request *request)
{
    const struct fetch_request *message = request->message;
    int shard_count = request->home->broker->shard_count;
    struct fetch *fetch = request_take(request, 1, sizeof *fetch);
    assert(request->message != NULL);
    int32_t broker_max = config_int(request->home->broker->config, CONFIG_FETCH_MAX_BYTES);
    fetch->max_bytes = bytes_of(message->max_bytes < broker_max ? message->max_bytes : broker_max);
    if (request->quota != NULL) {
        fetch->max_bytes = request_quota_fetch_limit(request, fetch->max_bytes);
    }
    fetch->request = request;
    fetch->reads_committed = message->isolation_level == READ_COMMITTED;
    fetch->reader =
        reader_id(request->client_id, address_host(view_text(request->connection->address)));
    fetch->connection = view_hash(0, view_text(request->connection->address));
    fetch->wake.run = wake_deferred;
    fetch->early.read = request_take(request, 1, sizeof *fetch->early.read);
    request->state = fetch;
    request->trace.allowed_ms = message->max_wait_ms;
    request->release = fetch_release;
    request->cancel = cancelled;
    fetch_replica_begin(fetch);
    int16_t error = begin_session(fetch);
    if (fetch->new_session && message->topics_count > 0 && can_be_topics(message)) {
        begin_new_session(fetch);
    }
    if (fetch->session != NULL) {
        error = update_session(fetch);
    }
    if (error != KAFKA_NONE) {
        fetch_answer_error(request, error);
        return;
    }
    fetch_watches_take(fetch);
    if (fetch->session != NULL) {
        set_session_terms(fetch);
        watch_set_collect(fetch->watches, fetch_session_activate, fetch->session);
        take_parts_of_session(fetch);
    } else {
        take_parts_of_request(fetch);
    }
    if (request_is_legacy(request)) {
        fetch_conversion_open(fetch, converted);
    }
    fetch->legs = request_take(request, (size_t)shard_count, sizeof *fetch->legs);
    for (int i = 0; i < shard_count; i++) {
        fetch->legs[i].reader.wake = read_woken;
        list_init(&fetch->legs[i].queue);
    }
    fetch->fan = fan_out_begin(request, read_part, read_done);
    tell_connection(fetch);
    read_round(fetch);
}
