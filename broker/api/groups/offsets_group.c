/* Adapts the group coordinator's functions to the runtime's, and gives it topics and settings. */
#include "broker/api/groups/offsets_group.h"

#include <assert.h>

#include "broker/api/groups/gap_watch.h"
#include "broker/api/groups/group_watch.h"
#include "broker/api/groups/modern_host.h"
#include "broker/api/groups/topic_names.h"
#include "broker/api/groups/unread_offsets.h"
#include "broker/config/guards.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/known_tails.h"
#include "broker/gaps/gap_report.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/quorum/lag/metadata_barrier.h"
#include "broker/request/request.h"
#include "io/random.h"
#include "protocol/api_table.h"

static enum kafka_error host_find_topic(void *context, void *token, enum api_key api,
                                        struct view name, struct uuid id,
                                        struct coordinator_topic *found)
{
    struct hosted *owner = context;
    struct coordinator_call *call = token;
    const struct metadata_cache *metadata = hosted_shard(owner)->metadata;
    struct topic_image *topic = name.data != NULL ? metadata_topic(metadata, name)
                                                  : metadata_topic_by_id(metadata, id);
    struct view known_as = topic != NULL ? topic->name : name;
    if (known_as.data != NULL && call->may_use_topic != NULL &&
        !call->may_use_topic(call, hosted_shard(owner), known_as)) {
        return KAFKA_TOPIC_AUTHORIZATION_FAILED;
    }
    if (name.data != NULL && topic_names_doubt(call->client, topic)) {
        return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    if (topic == NULL) {
        return name.data != NULL ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_UNKNOWN_TOPIC_ID;
    }
    found->name = arena_copy(call->arena, topic->name);
    found->id = topic->id;
    found->partition_count = topic->partition_count;
    found->needs_offset_ids = topic->needs_offset_ids;
    const struct request *request = call->client;
    found->may_be_stale = request != NULL && request->has_stale_names;
    if ((api == API_OFFSET_COMMIT || api == API_TXN_OFFSET_COMMIT || api == API_SEEK_GROUP) &&
        call->client != NULL) {
        struct buffer client = {0};
        gap_watch_describe_client(call->client, &client);
        FEATURES_CALL(request->home->broker, describe_committer, request, topic, &client);
        found->origin = buffer_move_to_arena(&client, call->arena);
    }
    return KAFKA_NONE;
}

static void host_offset_moved(void *hosted, const struct offset_move *move)
{
    struct shard *shard = hosted_shard(hosted);
    const struct view client = gap_watch_moved(shard, hosted_machine(hosted), move);
    FEATURES_CALL(shard->broker, offset_moved, shard, move, client);
}

static void host_gap_found(void *hosted, const struct gap_key *key, const struct GAP *gap,
                           int64_t added, bool is_idle)
{
    gap_report(hosted_shard(hosted), key, gap, added, is_idle);
}

static bool host_stores_gaps(void *hosted)
{
    return gaps_are_stored(hosted_shard(hosted));
}

static bool host_checks_gaps(void *hosted, struct view group, bool starts)
{
    return gap_watch_check(hosted_shard(hosted), hosted_machine(hosted), group, starts);
}

static bool host_keeps_offsets(void *hosted, struct view group, struct view name)
{
    const struct topic_image *topic = metadata_topic(hosted_shard(hosted)->metadata, name);
    if (topic == NULL || !topic_image_settings(topic)->waits_for_groups) {
        return false;
    }
    struct retention_groups groups =
        guard_retention_groups(topic->overrides, topic->override_count);
    for (int i = 0; i < groups.count; i++) {
        if (view_equal(groups.ids[i], group)) {
            return true;
        }
    }
    return false;
}

static bool host_keeps_unread(void *hosted, const struct offset_move *place)
{
    return unread_offsets_keep(hosted_shard(hosted), place);
}

static struct lost_tail host_lost_tail(void *hosted, struct view name, struct uuid id,
                                       int32_t partition, int32_t valid_epoch)
{
    return known_tails_find(hosted, known_tails_topic_id(hosted, name, id), partition, valid_epoch);
}

static void host_rewound(void *hosted, const struct offset_move *move)
{
    const struct uuid id = known_tails_topic_id(hosted, move->topic, move->topic_id);
    known_tails_add_move(hosted_shard(hosted),
                         &(struct rewound_group){false, move->group, id, move->partition,
                                                 move->previous, move->offset});
}

static bool host_passes_barrier(void *hosted)
{
    return metadata_barrier_pass(hosted_shard(hosted), hosted_barrier(hosted));
}

static bool host_admits(void *hosted, void *token, size_t bytes, enum growth growth)
{
    return request_admits(((struct coordinator_call *)token)->client, hosted_shard(hosted),
                          CLIENT_GROUPS, bytes, growth);
}

static struct uuid host_new_uuid(void *context)
{
    (void)context;
    return random_uuid();
}

static struct coordinator_config read_config(const struct config *config)
{
    struct coordinator_config out;
    coordinator_config_init(&out);
    out.min_session_timeout_ms = config_int(config, CONFIG_GROUP_MIN_SESSION_TIMEOUT_MS);
    out.max_session_timeout_ms = config_int(config, CONFIG_GROUP_MAX_SESSION_TIMEOUT_MS);
    out.initial_rebalance_delay_ms = config_int(config, CONFIG_GROUP_INITIAL_REBALANCE_DELAY_MS);
    out.group_max_size = config_int(config, CONFIG_GROUP_MAX_SIZE);
    out.offset_metadata_max_bytes = config_int(config, CONFIG_OFFSET_METADATA_MAX_BYTES);
    out.offsets_retention_ms = config_long(config, CONFIG_OFFSETS_RETENTION_MINUTES) * 60000;
    out.offsets_retention_check_interval_ms =
        config_long(config, CONFIG_OFFSETS_RETENTION_CHECK_INTERVAL_MS);
    out.reads_added_partitions = config_bool(config, CONFIG_OTTLA_GROUP_READ_ADDED_PARTITIONS);
    return out;
}

static void *create(struct hosted *hosted)
{
    const struct config *settings = hosted_shard(hosted)->broker->config;
    bool has_default_retention =
        config_origin(settings, CONFIG_OFFSETS_RETENTION_MINUTES) == CONFIG_ORIGIN_DEFAULT;
    const struct coordinator_host host = {
        .owner = hosted,
        .append = hosted_append,
        .answer = hosted_answer,
        .find_topic = host_find_topic,
        .admits = host_admits,
        .new_uuid = host_new_uuid,
        .max_batch_bytes = hosted_max_batch_bytes,
        .modern = &modern_group_host,
        .offset_moved = host_offset_moved,
        .gap_found = host_gap_found,
        .stores_gaps = host_stores_gaps,
        .checks_gaps = host_checks_gaps,
        .keeps_offsets = host_keeps_offsets,
        .keeps_unread = has_default_retention ? host_keeps_unread : NULL,
        .passes_barrier = host_passes_barrier,
        .lost_tail = host_lost_tail,
        .rewound = host_rewound,
    };
    struct coordinator_config config = read_config(settings);
    return coordinator_new(&config, &host);
}

static void destroy(void *machine)
{
    coordinator_resign(machine);
    coordinator_free(machine);
}

static void replay(void *machine, int64_t producer_id, struct view key, struct view value)
{
    if (producer_id >= 0) {
        coordinator_replay_transactional(machine, producer_id, key, value);
    } else {
        coordinator_replay(machine, key, value);
    }
}

static void request(void *machine, struct coordinator_call *call)
{
    coordinator_request(machine, &call->context, call->api, call->request);
}

static void reject(struct coordinator_call *call, enum kafka_error error)
{
    void *response = arena_require(call->arena, 1, api_find(call->api)->response->body->size_bytes);
    coordinator_refuse(call->api, call->context.version, call->request, error, call->arena,
                       response);
    call->answered(call, call->api, response);
}

/* Offsets that another coordinator has raised since must not be read back as they were. */
static enum coordinator_confirmation confirmation(const struct coordinator_call *call)
{
    bool reads_offsets = call->api == API_OFFSET_FETCH || call->api == API_PEER_REWIND;
    return reads_offsets ? CONFIRM_BEFORE : CONFIRM_NEVER;
}

static void topic_deleted(void *machine, const struct topic_image *topic, int64_t now_ms)
{
    coordinator_topic_deleted(machine, topic->name, topic->id, now_ms);
}

static void topic_grown(void *machine, const struct topic_image *topic, int32_t old_count,
                        int64_t now_ms)
{
    const struct coordinator_topic grown = {topic->name, topic->id, topic->partition_count};
    coordinator_topic_grown(machine, &grown, old_count, now_ms);
}

const struct coordinator_type group_coordinator_type = {
    .topic = TOPIC_CONSUMER_OFFSETS,
    .subjects = "consumer groups",
    .has_memory_share = true,
    .memory_kind = CLIENT_GROUPS,
    .create = create,
    .destroy = destroy,
    .replay = replay,
    .marker = coordinator_replay_marker,
    .loaded = coordinator_loaded,
    .request = request,
    .reject = reject,
    .confirmation = confirmation,
    .flush = coordinator_flush,
    .committed = coordinator_committed,
    .failed = coordinator_failed,
    .tick = coordinator_tick,
    .next_deadline_ms = coordinator_next_deadline_ms,
    .clock_set = coordinator_clock_set,
    .topic_deleted = topic_deleted,
    .topic_grown = topic_grown,
    .tails_changed = coordinator_tails_changed,
};

struct coordinator *offsets_group_coordinator(struct shard *shard, uint64_t group_id,
                                              int32_t partition)
{
    return coordinators_machine(shard, &group_coordinator_type, group_id, partition);
}

struct coordinator *offsets_coordinator_of_group(struct shard *shard, struct view group)
{
    const struct topic_image *topic =
        metadata_topic(shard->metadata, VIEW_LITERAL(TOPIC_CONSUMER_OFFSETS));
    if (topic == NULL || topic->partition_count == 0) {
        return NULL;
    }
    int32_t partition = coordinator_partition_of_group(shard, group, topic->partition_count);
    return offsets_group_coordinator(shard, topic_image_group(topic, partition)->id, partition);
}

void offsets_group_tick(struct shard *shard, uint64_t now_ms)
{
    gap_watch_tick(shard, now_ms);
    group_watch_tick(shard, now_ms);
    unread_offsets_tick(shard, now_ms);
}

void offsets_group_close(struct shard *shard)
{
    gap_watch_close(shard);
    group_watch_close(shard);
    unread_offsets_close(shard);
}
