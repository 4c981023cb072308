/* The log with the latest term, and then the highest index, has every committed entry if a majority
 * of the replicas is compared (Raft, section 5.4.1). */
#include "cli/export/plan.h"

#include <assert.h>
#include <string.h>

#include "base/min_max.h"
#include "broker/config/describe.h"
#include "broker/config/topic_name.h"
#include "storage/log_epochs.h"

static const struct export_state_replica empty_replica = {.epochs = VIEW_LITERAL("")};

static bool is_later(int64_t term, int64_t index, int64_t than_term, int64_t than_index)
{
    return term != than_term ? term > than_term : index > than_index;
}

/* Among equal logs the preferred replica leads, which keeps the leaders balanced. */
struct partition_plan plan_partition(const struct plan *plan, const struct topic_image *topic,
                                     int32_t partition)
{
    const struct partition_group *group = topic_image_group(topic, partition);
    struct partition_plan result = {.leader = group->replicas[0]};
    int64_t term = (int64_t)group->grant.term;
    int32_t absent = 0;
    int32_t recovering = 0;
    EACH_OF(id, group->replicas, group->replica_count) {
        const struct export_state *state = node_states_find(plan->states, *id);
        const struct export_state_replica *replica =
            node_state_replica(state, topic->id, partition);
        const struct export_state_replica *best = result.replica;
        replica = replica != NULL ? replica : &empty_replica;
        term = max_i64(term, max_i64(replica->term, replica->last_term));
        if (state == NULL || replica->is_unreadable) {
            absent++;
            continue;
        }
        recovering += replica->is_recovering;
        if (best == NULL ||
            is_later(replica->last_term, replica->last_index, best->last_term, best->last_index)) {
            result.leader = *id;
            result.replica = replica;
        }
    }
    int32_t before;
    int32_t after;
    partition_group_original(group, &before);
    partition_group_target(group, &after);
    result.may_lack_records =
        absent > 0 && 2 * (absent + recovering) >= (before < after ? before : after);
    result.leader_epoch = term < INT32_MAX ? (int32_t)term + 1 : INT32_MAX;
    result.replica = result.replica != NULL ? result.replica : &empty_replica;
    return result;
}

int64_t plan_common_end(const struct export_state_replica *leader,
                        const struct export_state_replica *replica)
{
    if (replica == NULL || replica->is_unreadable) {
        return -1;
    }
    if (replica->last_term == leader->last_term && replica->last_index == leader->last_index &&
        replica->end_offset == leader->end_offset) {
        return replica->end_offset;
    }
    struct log_epochs own = {0};
    struct log_epochs theirs = {0};
    int64_t common = -1;
    if (log_epochs_load(&own, replica->epochs) == STATUS_OK &&
        log_epochs_load(&theirs, leader->epochs) == STATUS_OK) {
        int64_t end = replica->end_offset;
        for (size_t i = own.count; i > 0 && common < 0; i--) {
            const struct log_epoch *entry = &own.entries[i - 1];
            const struct log_epoch_end found =
                log_epochs_end(&theirs, entry->epoch, leader->end_offset);
            if (found.epoch == entry->epoch && found.end_offset > entry->start_offset) {
                common = found.end_offset < end ? found.end_offset : end;
            }
            end = entry->start_offset;
        }
    }
    log_epochs_free(&own);
    log_epochs_free(&theirs);
    return common >= replica->files_end ? common : -1;
}

static int32_t default_min_isr(const struct plan *plan)
{
    const struct view dynamic = image_config(plan->image, CONFIG_RESOURCE_BROKER, VIEW_EMPTY,
                                             VIEW_LITERAL("min.insync.replicas"));
    int32_t number;
    return text_to_int32(text_of(plan->arena, dynamic), &number) ? number : plan->latest->min_isr;
}

static struct props plan_topic(struct plan *plan, const struct source_topic *topic)
{
    const struct topic_image *image = topic->image;
    struct topic_review review = {
        topic->name, .replicas = INT32_MAX, .default_min_isr = default_min_isr(plan),
        .is_mirrored = mirror_image_topic(image_mirrors(plan->image), image->id) != NULL};
    for (int32_t i = 0; i < image->partition_count; i++) {
        const struct partition_plan partition = plan_partition(plan, image, i);
        int32_t replicas;
        partition_group_target(topic_image_group(image, i), &replicas);
        review.replicas = replicas < review.replicas ? replicas : review.replicas;
        review.remote_offsets += partition.replica->remote_offsets;
        review.delayed += partition.replica->delayed;
        review.has_records |= partition.replica->end_offset > partition.replica->start_offset;
        if (partition.may_lack_records) {
            ints_add(plan->arena, &review.doubtful, i);
        }
    }
    EACH_OF(override, image->overrides, (int32_t)image->override_count) {
        props_set(plan->arena, &review.overrides, config_keys[override->key].name,
                  text_of(plan->arena, override->value));
    }
    return review_topic(&plan->review, &review);
}

static struct ints list_voters(const struct plan *plan)
{
    struct ints ids = {0};
    int count;
    uint32_t fixed;
    const struct quorum_voter *voters = image_voters(plan->image, &count);
    const struct view *texts = config_list(plan->config, CONFIG_CONTROLLER_QUORUM_VOTERS, &fixed);
    EACH_OF(voter, voters, count) {
        ints_add(plan->arena, &ids, voter->node_id);
    }
    for (uint32_t i = 0; i < fixed; i++) {
        struct quorum_voter voter;
        if (quorum_voter_parse(texts[i], &voter)) {
            ints_add(plan->arena, &ids, voter.node_id);
        }
    }
    ints_sort_unique(&ids);
    return ids;
}

static bool check_nodes(struct plan *plan, struct source_topics topics)
{
    struct ints ids = list_voters(plan);
    struct ints missing = {0};
    int32_t lost_voters = 0;
    EACH(id, plan->lost_nodes) {
        lost_voters += ints_contain(ids, *id);
        if (node_states_find(plan->states, *id) != NULL) {
            return TAKEOVER_FAIL("--without-nodes names node %d, which has a state.", *id);
        }
    }
    if (lost_voters > 0 && 2 * lost_voters >= ids.count) {
        losses_add(&plan->review.losses, "Metadata: no majority of the controllers can be read, so "
                                         "the latest topics and settings may be missing.");
    }
    for (int i = 0; i < image_broker_count(plan->image); i++) {
        ints_add(plan->arena, &ids, image_broker(plan->image, i)->broker_id);
    }
    EACH(topic, topics) {
        EACH_OF(group, topic->image->groups, (int32_t)topic->image->group_count) {
            EACH_OF(id, group->replicas, group->replica_count) {
                ints_add(plan->arena, &ids, *id);
            }
        }
    }
    ints_sort_unique(&ids);
    EACH(id, ids) {
        if (node_states_find(plan->states, *id) == NULL && !ints_contain(plan->lost_nodes, *id)) {
            ints_add(plan->arena, &missing, *id);
        }
    }
    return missing.count == 0 ||
           TAKEOVER_FAIL("The states of these nodes are missing: %s. Run --save-state DIR on every "
                         "stopped node, copy all files to each, and give --states DIR. Name a node "
                         "that is lost in --without-nodes. See docs/guide/go-back.md.",
                         ints_join(plan->arena, missing, ", "));
}

bool plan_export(struct plan *plan)
{
    assert(plan->states.count > 0);
    plan->review = review_begin(plan->arena);
    plan->latest = plan->states.items;
    EACH(state, plan->states) {
        if (is_later(state->metadata_term, state->metadata_index, plan->latest->metadata_term,
                     plan->latest->metadata_index)) {
            plan->latest = state;
        }
    }
    plan->image = source_make_image(plan->config, plan->latest);
    if (plan->image == NULL) {
        return false;
    }
    const struct source_topics topics = source_list_topics(plan->arena, plan->image);
    if (!check_nodes(plan, topics)) {
        return false;
    }
    EACH(topic, topics) {
        topic->configs = plan_topic(plan, topic);
        if (strcmp(topic->name, TOPIC_MQTT_STATE) != 0) {
            *ARRAY_PUSH(plan->arena, plan->topics) = *topic;
        }
    }
    return true;
}
