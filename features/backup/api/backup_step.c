/* BackupStep: takes the partition groups that this broker leads through a phase of a backup. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "features/backup/api/handlers.h"
#include "broker/api/transactions/host.h"
#include "features/backup/defaults.h"
#include "broker/config/topic_name.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/admin.h"
#include "broker/replica/machine.h"
#include "broker/replica/status.h"
#include "broker/request/fan_out.h"
#include "broker/store/remote_node.h"
#include "messages/backups.h"
#include "storage/remote/layout.h"
#include "storage/remote/object_store.h"

struct step_part {
    struct part part;
    struct backup_name name;
    struct buffer reports; /* struct backup_step_response_group */
    struct store_error problem;
    struct arena arena;
    struct backup_step_response_setting *defaults; /* of shard 0 */
    int32_t defaults_count;
};

/* Whether every transaction that the group's coordinators have ended has all its markers. */
static bool has_settled(const struct group *group)
{
    bool is_settled = true;
    const struct partition *partition;
    for (int32_t i = 0; is_settled && (partition = group_partition_at(group, i)) != NULL; i++) {
        const struct partition_place place = partition_place(partition);
        const struct transaction_coordinator *coordinator =
            transaction_coordinator_at(place.shard, place.group_id, place.number);
        is_settled = coordinator != NULL && transaction_coordinator_is_settled(coordinator);
    }
    return is_settled;
}

static void add_defaults(struct step_part *part, const struct broker *broker)
{
    struct broker_defaults defaults = {&part->arena};
    if (!broker->metadata->announced || config_is_controller_only(broker->config)) {
        return;
    }
    defaults_add_config(&defaults, image_broker_config(broker->metadata->image));
    part->defaults = arena_take(&part->arena, (size_t)defaults.count, sizeof *part->defaults);
    for (int32_t i = 0; i < defaults.count; i++) {
        const struct backup_metadata_setting *setting = &defaults.items[i];
        part->defaults[part->defaults_count++] = (struct backup_step_response_setting){
            setting->name, setting->value, setting->is_cluster_wide, setting->is_unset};
    }
}

static void add_report(void *context, const struct group *group, struct backup_progress progress)
{
    struct step_part *part = context;
    const struct backup_step_request *message = part_request(&part->part)->message;
    const struct group_status status = group_status(group);
    if (message->phase == BACKUP_HOLD && progress.state == BACKUP_DONE &&
        view_is(status.topic->name, TOPIC_TRANSACTION_STATE) && !has_settled(group)) {
        progress.state = BACKUP_PENDING;
    }
    const struct backup_step_response_group report = {
        .group_id = (int64_t)status.id,
        .epoch = (int32_t)raft_term(group_raft(group)),
        .state = (int8_t)progress.state,
        .done_bytes = progress.bytes,
        .uploaded_bytes = progress.uploaded_bytes,
        .has_gaps = progress.has_gaps,
        .damage = progress.damage != NULL ? arena_copy(&part->arena, view_text(progress.damage))
                                          : VIEW_NULL};
    buffer_append(&part->reports, &report, sizeof report);
}

static void step(struct shard *shard, struct part *base)
{
    struct step_part *part = container_of(base, struct step_part, part);
    const struct backup_step_request *message = part_request(base)->message;
    enum backup_phase phase = (enum backup_phase)message->phase;
    if (message->wants_defaults && shard->number == 0) {
        add_defaults(part, shard->broker);
    }
    replicas_backup_step(shard->replicas, &part->name, phase, message->is_full, add_report, part);
    if (phase == BACKUP_COPY && !shard->broker->remote->is_verified) {
        store_fail(&part->problem, STATUS_IO, "it has not found the cluster's folder in the store");
    } else {
        part->problem = replicas_remote_problem(shard->replicas);
    }
    part_done(shard, base);
}

static void respond(struct request *request)
{
    struct step_part *parts = request->state;
    struct backup_step_response response = {.problem = VIEW_EMPTY,
                                            .defaults = parts->defaults,
                                            .defaults_count = parts->defaults_count};
    int count = request->home->broker->shard_count;
    struct arena *arenas = memory_new_zero((size_t)count, sizeof *arenas); /* outlive the request */
    struct buffer all = {0};
    for (int i = 0; i < count; i++) {
        arenas[i] = parts[i].arena;
        buffer_append(&all, buffer_view(&parts[i].reports).data, parts[i].reports.length);
        buffer_free(&parts[i].reports);
        response.problem =
            parts[i].problem.text[0] != '\0' ? view_text(parts[i].problem.text) : response.problem;
    }
    assert(all.length % sizeof *response.groups == 0);
    response.groups = (void *)all.data;
    response.groups_count = (int32_t)(all.length / sizeof *response.groups);
    request_answer(request, request->home, &response);
    buffer_free(&all);
    for (int i = 0; i < count; i++) {
        arena_free(&arenas[i]);
    }
    free(arenas);
}

void backup_step_handle(struct request *request)
{
    const struct backup_step_request *message = request->message;
    const struct broker *broker = request->home->broker;
    struct backup_name name;
    bool is_valid = (backup_name_parse(message->backup, &name) || message->phase > BACKUP_END) &&
                    message->phase >= 0 && message->phase < BACKUP_PHASES;
    if (!is_valid || broker->remote == NULL ||
        metadata_delivered(broker) < message->metadata_offset) {
        request_answer(
            request, request->home,
            &(struct backup_step_response){
                .error_code = is_valid ? KAFKA_NONE : KAFKA_INVALID_REQUEST,
                .problem = view_text(broker->remote == NULL ? "it has no ottla.remote.url" : "")});
        return;
    }
    struct fan_out *fan = fan_out_to_shards(request, sizeof(struct step_part), step, respond);
    struct step_part *parts = request->state;
    for (int i = 0; i < fan->shard_count; i++) {
        parts[i].name = name;
        arena_init(&parts[i].arena, SIZE_MAX / 2);
    }
    fan_out_go(fan);
}
