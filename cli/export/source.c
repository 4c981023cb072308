/* The directories are opened as for `ottla recover`, which locks them and replays their journals.
 * A segment with a successor is synced and committed. The last one is so only up to the checkpoint,
 * and the journal has the rest. */
#include "cli/export/source.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "broker/config/topic_name.h"
#include "broker/data_dir.h"
#include "broker/metadata/snapshot_keys.h"
#include "server/data_directory.h"
#include "cli/format_voters.h"
#include "storage/compaction/cleaned_segment.h"
#include "storage/dirs/dir_table.h"
#include "storage/dirs/partition_dir.h"

#define START_ONCE "Start Ottla and stop it again, which repairs what it can."

/* Logs ---------------------------------------------------------------------------------------- */

/* A folder with another id is that of a deleted topic, or of one whose name differs in case. */
static bool list_files(struct arena *arena, const char *path, struct uuid topic_id,
                       struct kafka_log *files)
{
    enum partition_dir_owner owner;
    *files = (struct kafka_log){.path = path};
    if (!files_check(partition_dir_owner(path, topic_id, &owner), "read", path)) {
        return false;
    }
    if (owner == PARTITION_DIR_FOREIGN) {
        return true;
    }
    bool is_listed = segments_list(arena, path, files);
    EACH(name, files->names) {
        if (is_listed && text_ends_with(*name, ".swap")) {
            return files_check(cleaned_segment_recover(path), "complete the cleaning of", path) &&
                   segments_list(arena, path, files);
        }
    }
    return is_listed;
}

static bool cut_files(struct source_log *log, bool has_journal)
{
    struct kafka_log *files = &log->files;
    log->files_end = log->synced_offset;
    if (files->segments.count == 0) {
        return log->start_offset >= log->synced_offset ||
               TAKEOVER_FAIL("%s has lost its segments. " START_ONCE, files->path);
    }
    while (files->segments.count > 1 && files->segments.items[1].base_offset <= log->start_offset) {
        files->segments.items++;
        files->segments.count--;
    }
    if (files->segments.items[0].base_offset > log->start_offset) {
        log->start_offset = files->segments.items[0].base_offset;
    }
    struct kafka_segment *last = &files->segments.items[files->segments.count - 1];
    uint64_t size_bytes = last->size_bytes;
    if (last->base_offset > log->files_end) {
        log->files_end = last->base_offset;
    }
    return segment_cut(files, last, log->files_end) &&
           ((last->end_offset == log->files_end &&
             (has_journal || last->size_bytes == size_bytes)) ||
            TAKEOVER_FAIL("%s does not match its checkpoint. " START_ONCE, last->path));
}

static bool add_tail(struct source_log *log, struct view batches)
{
    struct view batch;
    struct batch_header header;
    log->end_offset = log->files_end;
    while (batch_next(&batches, &batch, &header) == STATUS_OK) {
        if (header.base_offset > log->end_offset && !log->has_gaps) {
            return TAKEOVER_FAIL("%s lacks offset %" PRId64 ". " START_ONCE, log->files.path,
                                 log->end_offset);
        }
        if (header.base_offset >= log->end_offset) {
            buffer_append(&log->tail, batch.data, batch.length);
            log->end_offset = batch_last_offset(&header) + 1;
        }
    }
    source_log_truncate(log, log->end_offset);
    return true;
}

bool source_log_open(struct arena *arena, const struct source_replica *replica,
                     const struct source_topic *topic, int32_t partition, enum stopped_role role,
                     struct source_log *log)
{
    struct stopped_log stopped;
    const struct uuid metadata_id = {.bytes = {[UUID_BYTES - 1] = 1}};
    const struct uuid id = topic->image != NULL ? topic->image->id : metadata_id;
    const char *path =
        text_format(arena, "%s/%s-%d", log_dir_path(replica->dir), topic->name, partition);
    if (role != STOPPED_RECORDS) {
        path = text_format(arena, "%s/%s", path, stopped_role_folder(role));
    }
    enum status status = stopped_replica_log(&replica->stopped, id, partition, role, &stopped);
    *log = (struct source_log){.start_offset = stopped.start_offset,
                               .synced_offset = stopped.synced_offset};
    bool is_open = files_check(status, "read the journal's entries of", path) &&
                   list_files(arena, path, id, &log->files);
    log->has_gaps = stopped.has_gaps || strings_contain(log->files.names, LOG_GAPS_NAME) ||
                    (topic->image != NULL && topic_image_settings(topic->image)->compacts);
    log->segment_bytes =
        topic->image != NULL ? topic_image_settings(topic->image)->segment_bytes : INT32_MAX;
    is_open = is_open && cut_files(log, replica->stopped.has_journal) &&
              add_tail(log, buffer_view(&stopped.batches));
    buffer_free(&stopped.batches);
    return is_open;
}

void source_log_truncate(struct source_log *log, int64_t offset)
{
    struct view rest = buffer_view(&log->tail);
    struct view batch;
    struct batch_header header;
    assert(offset >= log->files_end);
    log->tail.length = 0;
    log->end_offset = log->files_end;
    while (batch_next(&rest, &batch, &header) == STATUS_OK && batch_last_offset(&header) < offset) {
        log->tail.length += batch.length;
        log->end_offset = batch_last_offset(&header) + 1;
    }
    if (log->start_offset > log->end_offset) {
        log->start_offset = log->end_offset;
    }
}

struct reading {
    int64_t from;
    batch_visitor *visit;
    void *context;
    bool has_failed;
};

static bool read_batch(struct segment_walk *walk, const struct batch_header *header,
                       struct view batch)
{
    struct reading *reading = walk->context;
    reading->has_failed = batch_last_offset(header) >= reading->from &&
                          !reading->visit(reading->context, header, batch);
    return !reading->has_failed;
}

bool source_log_batches(const struct source_log *log, int64_t from, bool is_whole,
                        batch_visitor *visit, void *context)
{
    struct reading reading = {from, visit, context};
    struct segment_walk walk = {0, is_whole, read_batch, &reading};
    for (int32_t i = 0; i < log->files.segments.count; i++) {
        struct kafka_segment segment = log->files.segments.items[i];
        if (from >=
            (segment.is_cut ? log->files_end : log->files.segments.items[i + 1].base_offset)) {
            continue;
        }
        if (!segment_seek(&log->files, segment, from, &walk.position) ||
            !segment_walk(&segment, &walk) || reading.has_failed) {
            return false;
        }
        if (walk.position != segment.size_bytes) {
            return TAKEOVER_FAIL("%s is corrupt at position %" PRIu64 ". " START_ONCE, segment.path,
                                 walk.position);
        }
    }
    struct view rest = buffer_view(&log->tail);
    struct view batch;
    struct batch_header header;
    while (batch_next(&rest, &batch, &header) == STATUS_OK && read_batch(&walk, &header, batch)) {
    }
    return !reading.has_failed;
}

struct record_reading {
    const char *path;
    record_visitor *visit;
    void *context;
};

static bool read_records(void *context, const struct batch_header *header, struct view batch)
{
    const struct record_reading *reading = context;
    return segment_visit_batch(header, batch, reading->visit, reading->context) ||
           TAKEOVER_FAIL("%s has an unknown or invalid record in the batch at offset %" PRId64 ".",
                         reading->path, header->base_offset);
}

bool source_log_records(const struct source_log *log, record_visitor *visit, void *context)
{
    struct record_reading reading = {log->files.path, visit, context};
    return source_log_batches(log, log->start_offset, true, read_records, &reading);
}

/* Metadata ------------------------------------------------------------------------------------ */

struct metadata_reading {
    struct source *source;
    struct snapshot_reading snapshot;
};

static bool add_metadata(void *context, const struct batch_header *header,
                         const struct record *record)
{
    struct metadata_reading *reading = context;
    struct arena *arena = reading->source->arena;
    struct export_state *state = &reading->source->state;
    if (snapshot_reading_applies(&reading->snapshot, header, record) &&
        record->value.data != NULL) {
        ARRAY_PUSH_TO(arena, state->metadata, state->metadata_count)->value =
            arena_copy(arena, record->value);
    }
    state->metadata_timestamp = header->max_timestamp;
    return true;
}

static bool read_metadata(struct source *source)
{
    const struct recovery *dir = &source->dirs[METADATA_DIR];
    const struct source_topic topic = {TOPIC_CLUSTER_METADATA};
    struct source_replica replica = {dir->dir};
    struct source_log log = {0};
    enum status status =
        stopped_replica_open(dir->dir, &dir->boot, METADATA_GROUP_ID, topic.name, &replica.stopped);
    bool is_read = files_check(status, "read the metadata log in", log_dir_path(dir->dir)) &&
                   source_log_open(source->arena, &replica, &topic, 0, STOPPED_RECORDS, &log);
    struct metadata_reading reading = {source, {log.start_offset}};
    is_read = is_read && source_log_records(&log, add_metadata, &reading);
    if (is_read && reading.snapshot.is_incomplete) {
        log_error(TAKEOVER_LOG,
                  "The metadata snapshot in %s is incomplete. Start the cluster, and let this node "
                  "catch up.",
                  log_dir_path(dir->dir));
        is_read = false;
    }
    if (is_read) {
        source->state.metadata_term = (int64_t)raft_last_term(replica.stopped.raft);
        source->state.metadata_index = (int64_t)raft_last_index(replica.stopped.raft);
        source->image = source_make_image(source->config, &source->state);
    }
    buffer_free(&log.tail);
    stopped_replica_close(&replica.stopped);
    return source->image != NULL;
}

struct image *source_make_image(const struct config *config, const struct export_state *state)
{
    struct image *image = image_new(config);
    struct image_changes changes = {0};
    enum status status = STATUS_OK;
    for (int32_t i = 0; i < state->metadata_count && status == STATUS_OK; i++) {
        status = image_apply(image, state->metadata[i].value, &changes);
        status = status == STATUS_INVALID ? STATUS_OK : status; /* as every node does */
        image_changes_free(&changes);
    }
    if (status != STATUS_OK) {
        log_error(TAKEOVER_LOG, "Cannot read the metadata of node %d: %s.", state->node_id,
                  status_text(status));
        image_free(image);
        return NULL;
    }
    image_finish(image, &changes);
    image_changes_free(&changes);
    return image;
}

struct source_topics source_list_topics(struct arena *arena, const struct image *image)
{
    struct source_topics topics = {0};
    uint32_t cursor = 0;
    for (const struct topic_image *topic; (topic = image_next_topic(image, &cursor)) != NULL;) {
        *ARRAY_PUSH(arena, topics) = (struct source_topic){text_of(arena, topic->name), topic};
    }
    ARRAY_SORT(topics, array_compare_names);
    return topics;
}

/* The node ------------------------------------------------------------------------------------ */

static bool open_dirs(struct source *source)
{
    uint32_t count;
    uint32_t used;
    const struct view *paths = config_data_directories(source->config, &count);
    struct quorum_voter *self = ARRAY_NEW(source->arena, 1, struct quorum_voter);
    self->node_id = config_int(source->config, CONFIG_NODE_ID);
    source->dirs = ARRAY_NEW(source->arena, DIR_TABLE_MAX_DIRS, struct recovery);
    source->dir_count = 1;
    struct recovery *first = &source->dirs[METADATA_DIR];
    *first = (struct recovery){.config = source->config, .self = {self, 1}};
    if (data_directory_choose(source->config, NULL, &used) != STATUS_OK ||
        !recovery_open_directory(first, text_of(source->arena, paths[used])) ||
        !recovery_open_journal(first, false)) {
        return false;
    }
    int known;
    const struct dir_name *names = dir_table_dirs(first->table, &known);
    for (; source->dir_count < known; source->dir_count++) {
        int index = source->dir_count;
        struct recovery *dir = &source->dirs[index];
        *dir = (struct recovery){.config = source->config, .self = first->self, .dir_index = index};
        if (dir_table_count(first->table, index) > 0 &&
            (uuid_is_zero(names[index].id) || !recovery_open_secondary(dir, names[index].id))) {
            log_error(TAKEOVER_LOG, "Cannot open the data directory %s.", names[index].path);
            recovery_close(dir);
            *dir = (struct recovery){0};
        }
    }
    return true;
}

static void open_replica(const struct source *source, const struct source_topic *topic,
                         uint32_t slot)
{
    struct source_replica *replica = &topic->replicas[slot];
    struct dir_entry entry;
    uint64_t group = topic->image->groups[slot].id;
    dir_table_get(source->dirs[METADATA_DIR].table, group, &entry);
    const struct recovery *dir = &source->dirs[entry.dir];
    if (dir->dir == NULL) {
        return;
    }
    enum status status =
        stopped_replica_open(dir->dir, &dir->boot, group, topic->name, &replica->stopped);
    replica->stopped.is_recovering |= entry.is_rebuilt && !replica->stopped.has_journal;
    if (files_check(status, "read a replica of topic", topic->name)) {
        replica->dir = dir->dir;
    }
}

/* Kafka takes the voters of a dynamic quorum from its metadata. */
static bool describe_node(struct source *source)
{
    const struct log_dir_identity *identity = log_dir_identity(source->dirs[METADATA_DIR].dir);
    struct export_state *state = &source->state;
    struct quorum_list self = {0};
    uint32_t voters;
    uint32_t servers;
    uint32_t count;
    config_list(source->config, CONFIG_CONTROLLER_QUORUM_VOTERS, &voters);
    config_list(source->config, CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &servers);
    const struct view *names =
        config_list(source->config, CONFIG_CONTROLLER_LISTENER_NAMES, &count);
    *state = (struct export_state){view_text(identity->cluster_id), identity->node_id,
                                   identity->directory_id, VIEW_EMPTY, VIEW_EMPTY};
    state->min_isr = config_int(source->config, CONFIG_MIN_INSYNC_REPLICAS);
    if (voters > 0 || servers == 0 || count == 0) {
        return true;
    }
    state->controller_listener =
        view_text(text_upper(source->arena, text_of(source->arena, names[0])));
    const struct format_settings standalone = {.voters = FORMAT_VOTERS_SELF};
    if (config_has_role(source->config, "controller") &&
        !format_find_voters(source->config, &standalone, source->arena, &self)) {
        return false;
    }
    if (self.count > 0) {
        state->host = self.voters[0].host;
        state->port = self.voters[0].port;
    }
    return true;
}

bool source_open(struct source *source)
{
    if (!open_dirs(source) || !describe_node(source) || !read_metadata(source)) {
        return false;
    }
    source->topics = source_list_topics(source->arena, source->image);
    EACH(topic, source->topics) {
        uint32_t count = topic->image->group_count;
        topic->replicas = ARRAY_NEW(source->arena, (int32_t)count, struct source_replica);
        for (uint32_t slot = 0; slot < count; slot++) {
            if (partition_group_has(&topic->image->groups[slot], source->state.node_id)) {
                open_replica(source, topic, slot);
            }
        }
    }
    return true;
}

void source_close(struct source *source)
{
    EACH(topic, source->topics) {
        for (uint32_t slot = 0; slot < topic->image->group_count; slot++) {
            stopped_replica_close(&topic->replicas[slot].stopped);
        }
    }
    image_free(source->image);
    EACH_OF(dir, source->dirs, source->dir_count) {
        recovery_close(dir);
        dir_table_free(dir->table);
    }
}

const struct source_replica *source_replica(const struct source *source,
                                            const struct source_topic *topic, int32_t partition)
{
    bool is_here =
        topic != NULL && topic_image_has(topic->image, partition) &&
        partition_group_has(topic_image_group(topic->image, partition), source->state.node_id);
    return is_here ? &topic->replicas[topic->image->slots[partition]] : NULL;
}
