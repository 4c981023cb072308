/* An export checks every replica, makes the plan and lists its losses, and only then writes. */
#include "cli/export/export.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "broker/config/describe.h"
#include "broker/config/topic_name.h"
#include "cli/export/coordinators.h"
#include "cli/export/kafka_properties.h"
#include "cli/export/kafka_snapshot.h"
#include "cli/export/log_export.h"
#include "cli/export/target.h"
#include "io/clock.h"

#define PROPERTIES "server.properties"

enum { PROGRESS_MS = 1000 };

struct export {
    const struct export_settings *settings;
    struct arena arena;
    struct source source;
    struct plan plan;
    struct targets targets;
    struct kafka_properties properties;
    int64_t replica_count; /* that this node gets */
    int64_t done_count;
    int64_t size_bytes;
    int64_t copied_bytes;
    uint64_t progress_ms;
};

static bool is_set_empty(const char *value)
{
    return value != NULL && value[0] == '\0';
}

const char *export_check_settings(const struct export_settings *settings)
{
    struct arena arena;
    struct ints ids;
    const char *to = settings->to;
    array_arena_init(&arena);
    bool has_ids =
        settings->without_nodes == NULL || text_to_ints(&arena, settings->without_nodes, ',', &ids);
    bool has_paths = to == NULL || (text_split(&arena, to, ',').count > 0 &&
                                    !strings_contain(text_split(&arena, to, ','), ""));
    arena_free(&arena);
    if (!has_ids) {
        return "--without-nodes expects node ids with commas";
    }
    if (!has_paths || is_set_empty(settings->save_state) || is_set_empty(settings->states)) {
        return "the name of a directory is empty";
    }
    if (settings->save_state == NULL) {
        return to != NULL || settings->is_dry_run
                   ? NULL
                   : "one of --to, --dry-run and --save-state is required";
    }
    bool has_other = to != NULL || settings->states != NULL || settings->without_nodes != NULL ||
                     settings->is_dry_run || settings->accepts_loss || settings->accepts_settings ||
                     settings->copies;
    return has_other ? "--save-state is a step of its own, and takes no other option" : NULL;
}

/* Partitions ---------------------------------------------------------------------------------- */

/* Null if the groups stay in their partitions. */
static const struct topic_image *moved_groups(const struct plan *plan)
{
    return image_has_kafka_group_hash(plan->image)
               ? NULL
               : image_topic(plan->image, view_text(TOPIC_CONSUMER_OFFSETS));
}

/* All replicas build the same new log from the states. */
static void regroup(const struct plan *plan, const struct topic_image *topic, int32_t number,
                    struct source_log *log)
{
    int32_t count = topic->partition_count;
    int32_t sources[] = {number, coordinators_counterpart(number, count)};
    int32_t epoch = plan_partition(plan, topic, number).leader_epoch;
    log->segment_bytes = topic_image_settings(topic)->segment_bytes;
    EACH_OF(from, sources, sources[0] == sources[1] ? 1 : 2) {
        const struct export_state_replica *replica = plan_partition(plan, topic, *from).replica;
        const struct compacted_records records = {replica->group_records,
                                                  replica->group_records_count};
        coordinators_add_groups(log, records, number, count, epoch);
    }
}

/* A follower keeps only what the leader has too, so Kafka has nothing to truncate. If that is not
 * known, the log stays empty and Kafka copies it. */
static bool open_log(const struct export *export, struct arena *arena,
                     const struct source_topic *topic, int32_t number, struct source_log *log)
{
    const struct source *source = &export->source;
    const struct topic_image *groups = moved_groups(&export->plan);
    if (topic->image == groups) {
        regroup(&export->plan, groups, number, log);
        return true;
    }
    const struct partition_plan partition = plan_partition(&export->plan, topic->image, number);
    const struct export_state_replica *own =
        node_state_replica(&source->state, topic->image->id, number);
    int64_t end = plan_common_end(partition.replica, own);
    if (end < 0) {
        return true;
    }
    const struct source_topic *stored = ARRAY_FIND(source->topics, topic->name);
    if (!source_log_open(arena, source_replica(source, stored, number), stored, number,
                         STOPPED_RECORDS, log)) {
        return false;
    }
    log->start_offset = own->start_offset;
    source_log_truncate(log, end);
    return groups == NULL || partition.leader != source->state.node_id ||
           strcmp(topic->name, TOPIC_TRANSACTION_STATE) != 0 ||
           coordinators_extend_transactions(arena, log, groups->partition_count,
                                            partition.leader_epoch);
}

/* After an unclean election Kafka truncates the other replicas, and so their segment files. */
static bool may_be_truncated(const struct export *export, const struct topic_image *topic,
                             int32_t number)
{
    const struct view key = VIEW_LITERAL("unclean.leader.election.enable");
    const struct view dynamic =
        image_config(export->plan.image, CONFIG_RESOURCE_BROKER, VIEW_EMPTY, key);
    bool is_enabled = dynamic.data != NULL ? view_is(dynamic, "true")
                                           : config_bool(export->source.config,
                                                         CONFIG_UNCLEAN_LEADER_ELECTION_ENABLE);
    EACH_OF(override, topic->overrides, (int32_t)topic->override_count) {
        if (override->key == TOPIC_CONFIG_UNCLEAN_LEADER_ELECTION_ENABLE) {
            is_enabled = view_is(override->value, "true");
        }
    }
    return is_enabled && topic_image_group(topic, number)->replica_count > 1;
}

static bool export_partition(struct export *export, const struct source_topic *topic,
                             int32_t number)
{
    struct arena scratch;
    struct source_log log = {0};
    const struct source_replica *own =
        source_replica(&export->source, ARRAY_FIND(export->source.topics, topic->name), number);
    struct target *target =
        targets_choose(&export->source, export->targets, own != NULL ? own->dir : NULL);
    array_arena_init(&scratch);
    struct log_export folder = {
        text_format(&scratch, "%s/%s-%d", target->path, topic->name, number), topic->image->id,
        export->settings->copies || may_be_truncated(export, topic->image, number),
        mirror_image_switch_epoch(image_mirrors(export->plan.image), topic->image->id)};
    bool is_done =
        open_log(export, &scratch, topic, number, &log) && log_export(&scratch, &log, &folder);
    buffer_free(&log.tail);
    arena_free(&scratch);
    struct arena *arena = &export->arena;
    strings_add(arena, &target->starts,
                text_format(arena, "%s %d %" PRId64 "\n", topic->name, number, log.start_offset));
    strings_add(arena, &target->ends,
                text_format(arena, "%s %d %" PRId64 "\n", topic->name, number, log.end_offset));
    export->size_bytes += folder.size_bytes;
    export->copied_bytes += folder.copied_bytes;
    export->done_count++;
    if (is_done && clock_monotonic_ms() >= export->progress_ms) {
        export->progress_ms = clock_monotonic_ms() + PROGRESS_MS;
        fprintf(stderr, "Exported %" PRId64 " of %" PRId64 " replicas, %s.\n", export->done_count,
                export->replica_count, files_size_text(arena, export->size_bytes));
    }
    return is_done;
}

static bool is_assigned(const struct export *export, const struct source_topic *topic,
                        int32_t number)
{
    return partition_group_has(topic_image_group(topic->image, number),
                               export->source.state.node_id);
}

/* Only its owner may read the file, because it has the node's passwords. */
static bool write_properties(struct export *export)
{
    struct arena *arena = &export->arena;
    struct strings paths = {0};
    EACH(target, export->targets) {
        char *path = realpath(target->path, NULL);
        strings_add(arena, &paths, text_of(arena, view_text(path != NULL ? path : target->path)));
        free(path);
    }
    props_set(arena, &export->properties.props, "log.dirs", strings_join(arena, paths, ","));
    mode_t mask = umask(S_IRWXG | S_IRWXO);
    bool is_written = files_write(PATH_IN(export->targets.items->path, PROPERTIES),
                                  view_text(kafka_properties_text(arena, export->properties)));
    umask(mask);
    return is_written;
}

static bool write_all(struct export *export, const char *snapshot_name, struct view snapshot)
{
    bool is_done = targets_begin(&export->arena, export->targets);
    EACH(topic, export->plan.topics) {
        for (int32_t i = 0; i < topic->image->partition_count && is_done; i++) {
            is_done = !is_assigned(export, topic, i) || export_partition(export, topic, i);
        }
    }
    return (is_done && write_properties(export) &&
            targets_commit(&export->source, export->targets, snapshot_name, snapshot)) ||
           TAKEOVER_FAIL("The export is incomplete, and Ottla's data is unchanged. Remove the "
                         "cause above, and repeat the command.");
}

/* The command --------------------------------------------------------------------------------- */

static void list_topics(struct export *export)
{
    if (export->settings->is_dry_run) {
        printf("%10s %10s %14s  %s\n", "PARTITIONS", "HERE", "OFFSETS", "TOPIC");
    }
    EACH(topic, export->plan.topics) {
        int64_t offsets = 0;
        int32_t here = 0;
        for (int32_t i = 0; i < topic->image->partition_count; i++) {
            const struct export_state_replica *replica =
                plan_partition(&export->plan, topic->image, i).replica;
            offsets += replica->end_offset - replica->start_offset;
            here += is_assigned(export, topic, i);
        }
        export->replica_count += here;
        if (export->settings->is_dry_run) {
            printf("%10d %10d %14" PRId64 "  %s\n", topic->image->partition_count, here, offsets,
                   topic->name);
        }
    }
}

static void report(struct export *export, uint64_t elapsed_ms)
{
    const struct export_settings *settings = export->settings;
    const struct export_state *state = &export->source.state;
    const struct security_image *security = image_security(export->plan.image);
    const char *contents = text_format(
        &export->arena,
        "%d topics, %" PRId64 " replicas, %zu ACLs, %zu SCRAM credentials and %zu quotas",
        export->plan.topics.count, export->replica_count, record_table_count(security->acls),
        record_table_count(security->credentials), record_table_count(security->quotas));
    if (settings->is_dry_run) {
        printf("Node %d can be exported: %s. Nothing was written.\n", state->node_id, contents);
    } else {
        printf("Exported node %d in %" PRIu64 " ms: %s. %s of %s had to be copied.\n"
               "Start Apache Kafka 4.4 with %s/" PROPERTIES ", and do not format it.\n",
               state->node_id, elapsed_ms, contents,
               files_size_text(&export->arena, export->copied_bytes),
               files_size_text(&export->arena, export->size_bytes), export->targets.items->path);
    }
    if (export->properties.java_options.count > 0) {
        puts("Kafka needs the KAFKA_OPTS in the second line of " PROPERTIES ".");
    }
    if (settings->states != NULL) {
        printf("Every node must print the same plan: %08x.\n", export->plan.states.checksum);
    }
}

static bool run(struct export *export)
{
    const struct export_settings *settings = export->settings;
    struct arena *arena = &export->arena;
    struct source *source = &export->source;
    struct plan *plan = &export->plan;
    uint64_t started_ms = clock_monotonic_ms();
    export->progress_ms = started_ms + PROGRESS_MS;
    if (!source_open(source)) {
        fputs(settings->is_dry_run
                  ? "To check a running cluster, use: ottla export-kafka --dry-run -b HOST:PORT\n"
                  : "",
              stderr);
        return false;
    }
    if ((settings->to != NULL &&
         !targets_check(source, text_split(arena, settings->to, ','), &export->targets))) {
        return false;
    }
    fprintf(stderr, "Checking the replicas of node %d.\n", source->state.node_id);
    node_state_survey(source);
    if (settings->save_state != NULL) {
        return node_state_save(&source->state, settings->save_state) &&
               printf("Saved the state of node %d in %s. Copy the files of all nodes to each, and "
                      "export with --states.\n",
                      source->state.node_id, settings->save_state) > 0;
    }
    plan->states = (struct node_states){&source->state, 1};
    if ((settings->without_nodes != NULL &&
         !text_to_ints(arena, settings->without_nodes, ',', &plan->lost_nodes)) ||
        (settings->states != NULL &&
         !node_states_load(arena, settings->states, &source->state, &plan->states)) ||
        !plan_export(plan)) {
        return false;
    }
    struct buffer snapshot = {0};
    const char *name = kafka_snapshot_make(plan, &snapshot);
    list_topics(export);
    bool is_done =
        kafka_properties_make(plan, &export->properties) &&
        review_report(&plan->review, settings->accepts_loss, settings->accepts_settings) &&
        (settings->is_dry_run || write_all(export, name, buffer_view(&snapshot)));
    buffer_free(&snapshot);
    if (is_done) {
        report(export, clock_monotonic_ms() - started_ms);
    }
    return is_done;
}

int export_run(const struct config *config, const struct export_settings *settings)
{
    struct export export = {settings};
    assert(export_check_settings(settings) == NULL);
    files_log_part = "export";
    array_arena_init(&export.arena);
    export.source = (struct source){&export.arena, config};
    export.plan = (struct plan){&export.arena, config};
    bool is_done = run(&export);
    targets_close(export.targets);
    image_free(export.plan.image);
    source_close(&export.source);
    arena_free(&export.arena);
    return is_done ? 0 : 1;
}
