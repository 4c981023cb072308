/* The source log and the copiers. Each node copies while it believes that it leads, so a deposed
 * leader's imports race with those of its successor. */
#include "tests/sim/cluster/copies/importer.h"

#include <inttypes.h>
#include <string.h>

#include "broker/metadata/cluster_image.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/import.h"
#include "broker/replica/core/topic_logs.h"
#include "messages/errors.h"
#include "protocol/control.h"
#include "protocol/records.h"
#include "tests/sim/cluster/caching/caching.h"
#include "tests/sim/cluster/checks/check_records.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/remote/sim_store.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

enum { CREATE_VERSION = 5, TIMEOUT_MS = 1000, PACE_MS = 400, KEYS = 16, MAX_BATCHES = 8 };
enum { PRODUCER_ID = 1 << 30, PLACE = LEDGER_FIRST_PLACE - 4 };

struct copier {
    struct import import;
    bool is_pending;
    bool knows_end; /* from the result of its last import */
    unsigned life;
};

static struct {
    bool is_used;
    bool has_topic;
    bool is_done;
    uint64_t earlier_losses; /* while it was not done */
    struct caller caller;
    struct uuid topic_id;
    struct log_oracle source;
    int64_t start_offset; /* of the source */
    bool is_in_transaction;
    int64_t acknowledged_end;
    struct copier copiers[NODES_MAX];
} importer;

static void add_to_source(struct buffer *batch)
{
    int64_t gap = world_chance(6) ? (int64_t)world_random(5) : 0;
    batch_set_offset_and_epoch(batch->data, importer.source.end_offset + gap, 0);
    log_oracle_add(&importer.source, buffer_view(batch));
    buffer_free(batch);
}

static void end_transaction(void)
{
    struct buffer batch = {0};
    batch_write_marker(&batch, PRODUCER_ID, 0, 0, world_chance(2), client_time_ms());
    add_to_source(&batch);
    importer.is_in_transaction = false;
}

static void add_records(void)
{
    struct buffer batch = {0};
    struct batch_builder builder;
    batch_builder_start(&builder);
    if (world_chance(3)) {
        builder.header.attributes |= BATCH_TRANSACTIONAL;
        builder.header.producer_id = PRODUCER_ID;
        builder.header.producer_epoch = 0;
        builder.header.base_sequence = (int32_t)importer.source.end_offset;
        importer.is_in_transaction = true;
    }
    for (uint64_t left = 1 + world_random(3); left > 0; left--) {
        uint8_t key = (uint8_t)world_random(KEYS);
        uint64_t value = client_new_serial();
        batch_builder_add(&builder, client_time_ms(), (struct view){&key, sizeof key},
                          (struct view){(const uint8_t *)&value, sizeof value}, NULL, 0);
    }
    batch_builder_finish(&builder, 0, &batch);
    add_to_source(&batch);
}

static void change_source(void)
{
    if (world_chance(100)) { /* retention deletes batches and markers that no copier has seen */
        importer.source.end_offset += 2 + (int64_t)world_random(5);
        importer.start_offset = importer.source.end_offset;
        importer.is_in_transaction = false;
    } else if (world_chance(40) && importer.acknowledged_end > importer.start_offset) {
        importer.start_offset +=
            (int64_t)world_random((uint64_t)(importer.acknowledged_end - importer.start_offset));
    } else if (importer.is_in_transaction && world_chance(3)) {
        end_transaction();
    } else {
        add_records();
    }
}

static void imported(struct import *import)
{
    struct copier *copier = container_of(import, struct copier, import);
    import_free(import);
    copier->is_pending = false;
    copier->knows_end = import->error == KAFKA_NONE;
    if (import->error != KAFKA_NONE) {
        world_require(import->error == KAFKA_OFFSET_OUT_OF_RANGE || client_may_retry(import->error),
                      "an import fails with error %d", import->error);
        return;
    }
    world_require(import->end_offset <= committed_log(importer.topic_id, 0)->end_offset,
                  "an import is acknowledged before offset %" PRId64 " is committed",
                  import->end_offset - 1);
    if (import->end_offset > importer.acknowledged_end) {
        importer.acknowledged_end = import->end_offset;
    }
    importer.is_done |= clients_are_stopping() && !importer.is_in_transaction &&
                        import->end_offset == importer.source.end_offset &&
                        import->start_offset >= importer.start_offset;
}

static void fill(struct import *import, int64_t end_offset)
{
    struct view rest = buffer_view(&importer.source.batches);
    import->expected_end = end_offset;
    import->log_start = importer.start_offset;
    import->aborts_transactions = end_offset < importer.start_offset;
    int64_t from = import->aborts_transactions ? importer.start_offset : end_offset;
    for (int i = 0; i < MAX_BATCHES; i++) {
        import_add(import, take_batch_from(&rest, from));
    }
}

static void copy_on(const struct sim_node *node)
{
    struct copier *copier = &importer.copiers[node->id - 1];
    const struct broker *broker = node->broker;
    if (copier->life != node->life) {
        import_free(&copier->import);
        *copier = (struct copier){.life = node->life};
    }
    if (broker == NULL || node->is_paused || broker->stopping || copier->is_pending) {
        return;
    }
    const struct topic_image *topic =
        metadata_topic(broker->shards[0].metadata, VIEW_LITERAL(IMPORT_TOPIC));
    if (topic == NULL) {
        return;
    }
    struct shard *shard = broker_shard_of(broker, topic->groups[0].id);
    const struct group *group = replicas_group(shard->replicas, topic->groups[0].id);
    if (group == NULL || !group->leads) {
        return;
    }
    int64_t end_offset = copier->import.end_offset;
    importer.topic_id = topic_log_id(group);
    node_enter_place(node->id);
    copier->import = (struct import){group->id, .expected_end = IMPORT_ANY_END, .done = imported};
    copier->is_pending = true;
    if (copier->knows_end) {
        fill(&copier->import, end_offset);
    }
    import_start(shard, &copier->import);
    node_leave_place(node->id);
}

static void created(void *owner, const void *message)
{
    const struct create_topics_response *response = message;
    int error = response == NULL ? KAFKA_REQUEST_TIMED_OUT : response->topics[0].error_code;
    (void)owner;
    importer.has_topic = error == KAFKA_NONE || error == KAFKA_TOPIC_ALREADY_EXISTS;
}

static void create(void)
{
    bool is_compacted = chosen(CHOICE_COMPACTED_IMPORTS);
    struct create_topics_request_creatable_topic_config configs[] = {
        {VIEW_LITERAL("cleanup.policy"), view_text(is_compacted ? "compact" : "delete")},
        {VIEW_LITERAL("internal.segment.bytes"), VIEW_LITERAL("800")},
    };
    struct create_topics_request_creatable_topic topic = {.name = VIEW_LITERAL(IMPORT_TOPIC),
                                                          .num_partitions = 1,
                                                          .replication_factor = replication_factor,
                                                          .configs = configs,
                                                          .configs_count = 2};
    if (!is_compacted) {
        sim_store_tier(&topic);
    }
    const struct create_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = TIMEOUT_MS};
    caller_ask(&importer.caller, client_any_node(), API_CREATE_TOPICS, CREATE_VERSION, &request,
               created);
}

static void next(void *context, uint64_t tag)
{
    if (importer.is_done) {
        return;
    }
    importer.earlier_losses = lost_records_count();
    world_after(world_random(clients_are_stopping() ? PACE_MS / 8 : PACE_MS) * MS_NS, next, context,
                tag);
    if (!importer.has_topic && !caller_waits(&importer.caller)) {
        create();
    }
    if (!clients_are_stopping()) {
        for (uint64_t left = world_random(4); left > 0; left--) {
            change_source();
        }
        if (!caller_waits(&importer.caller) && world_chance(30)) {
            mover_reassign(&importer.caller, IMPORT_TOPIC, NULL);
        }
    } else if (importer.is_in_transaction) {
        end_transaction();
    }
    for (int i = 0; i < cluster.count; i++) {
        copy_on(&cluster.nodes[i]);
    }
}

void importer_start(void)
{
    importer.is_used = true;
    caller_start(&importer.caller, PLACE, NULL);
    next(NULL, 0);
}

bool importer_is_done(void)
{
    return !importer.is_used || importer.is_done;
}

static bool is_equal_but_for_epoch(struct view a, struct view b)
{
    size_t magic = offsetof(struct batch_layout, magic);
    return a.length == b.length && memcmp(a.data, b.data, BATCH_PREFIX_BYTES) == 0 &&
           memcmp(a.data + magic, b.data + magic, a.length - magic) == 0;
}

static void check_replica(const struct partition *partition)
{
    if (partition->number != 0 || strcmp(topic_log_name(partition->group), IMPORT_TOPIC) != 0) {
        return;
    }
    int64_t start = partition_start_offset(partition);
    int64_t stable = partition_log_last_stable(partition->log);
    world_require(
        start == importer.start_offset && stable == importer.source.end_offset,
        "node %d has imported offsets %" PRId64 " to %" PRId64 ", not %" PRId64 " to %" PRId64,
        node_current()->id, start, stable, importer.start_offset, importer.source.end_offset);
    check_log_against(committed_log(importer.topic_id, 0), partition);
}

/* With write caching, a power cut after the end of the import may still take its tail. */
void importer_check(void)
{
    bool may_be_lost = caching_is_enabled && lost_records_in(IMPORT_TOPIC) &&
                       lost_records_count() > importer.earlier_losses;
    if (!importer.is_used) {
        return;
    }
    struct view source = buffer_view(&importer.source.batches);
    struct view copy = buffer_view(&committed_log(importer.topic_id, 0)->batches);
    while (source.length + copy.length > 0) {
        struct view wanted = take_batch_from(&source, importer.start_offset);
        struct view found = take_batch_from(&copy, importer.start_offset);
        if (may_be_lost && found.length == 0) {
            return;
        }
        world_require(wanted.length + found.length == 0 || is_equal_but_for_epoch(wanted, found),
                      "the imported log differs from its source");
    }
    each_replica_log(check_replica);
}

void importer_end(void)
{
    for (int i = 0; i < NODES_MAX; i++) {
        import_free(&importer.copiers[i].import);
    }
    log_oracle_free(&importer.source);
    memset(&importer, 0, sizeof importer);
}
