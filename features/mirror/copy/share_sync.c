/* Copies a share group: its start offsets in each round, and in a thorough one also the records
 * that are acknowledged beyond them. Its configs decide where a new partition starts, so they
 * follow too unless they are set here. */
#include <inttypes.h>

#include "client/admin/configs.h"
#include "features/mirror/copy/group_sync.h"
#include "features/mirror/copy/memo.h"

static const struct resource_config *read_configs(struct group_sync *sync, struct client *client)
{
    struct resource_configs configs;
    return admin_describe_configs(client, &sync->arena, ADMIN_GROUP,
                                  (struct strings){&sync->group, 1}, false, &configs) &&
                   client_check(client, configs.items->failure.code,
                                view_text(configs.items->failure.message))
               ? configs.items
               : NULL;
}

static struct client *copy_configs(struct group_sync *sync)
{
    struct mirror_session *session = sync->round->session;
    const struct resource_config *source = read_configs(sync, session->source);
    const struct resource_config *local =
        source != NULL ? read_configs(sync, session->local) : NULL;
    struct props added = {0};
    if (local == NULL) {
        return source == NULL ? session->source : session->local;
    }
    EACH(entry, source->entries) {
        const struct admin_config *here = ARRAY_FIND(local->entries, entry->name);
        if (entry->source != ADMIN_SOURCE_GROUP || entry->value == NULL) {
            continue;
        }
        /* The memo has a config as a partition -1 of its name. */
        const struct topic_partition key = {entry->name, -1};
        bool is_set = here != NULL && here->source == ADMIN_SOURCE_GROUP;
        int64_t wanted = (int64_t)memo_hash(0, view_text(entry->value));
        int64_t current = is_set ? (int64_t)memo_hash(0, view_text(here->value)) : 0;
        if (!is_set || (current != wanted && group_sync_is_own(sync, key, current))) {
            props_set(&sync->arena, &added, entry->name, entry->value);
            group_sync_note(sync, key, current);
        }
        group_sync_note(sync, key, wanted);
    }
    return added.count == 0 || sync->round->is_read_only ||
                   admin_alter_config(session->local, &sync->arena, ADMIN_GROUP, sync->group, added,
                                      (struct strings){0})
               ? NULL
               : session->local;
}

/* A failure that no retry removes becomes a loss. Returns the client of any other. */
static struct client *tolerate(struct group_sync *sync, struct client *failed, const char *subject)
{
    int code = failed != NULL ? client_failure(failed).code : KAFKA_NONE;
    if (code != KAFKA_NON_EMPTY_GROUP && code != KAFKA_GROUP_AUTHORIZATION_FAILED &&
        code != KAFKA_CLUSTER_AUTHORIZATION_FAILED && code != KAFKA_UNSUPPORTED_VERSION &&
        code != KAFKA_INVALID_CONFIG && code != KAFKA_INVALID_REQUEST) {
        return failed;
    }
    losses_add(&sync->round->session->report.losses, "%s of share group %s cannot be copied: %s",
               subject, sync->group, client_failure(failed).message);
    return NULL;
}

/* Whether the source may have acknowledgements beyond its start offset that are missing here. A lag
 * leaves them out. It is unknown before Kafka 4.2, and moves with each delayed delivery. */
static bool lacks_later_acks(const struct group_sync *sync, const struct share_offset *source,
                             const struct share_offset *here)
{
    const struct mirror_topic_status *topic = mirror_followed_topic(sync->round, source->key.topic);
    int32_t number = source->key.partition;
    if (source->start < 0 || number < 0 || number >= topic->definition->partition_count) {
        return false;
    }
    const struct mirror_partition_status *copy = &topic->partitions[number];
    int64_t all = copy->end_offset - source->start;
    int64_t lag =
        here->start == source->start && here->lag >= 0 && here->lag < all ? here->lag : all;
    return all > 0 && (copy->staged_end > 0 || source->lag < lag);
}

static struct client *copy_partition(struct group_sync *sync, const struct share_offset *source,
                                     const struct share_offset *here)
{
    struct mirror_round *round = sync->round;
    struct mirror_session *session = round->session;
    struct reset_step step = {source->key};
    step.offset = group_sync_choose(sync, source->key, source->start, here->start, false);
    bool needs_state = round->is_thorough && lacks_later_acks(sync, source, here) &&
                       (step.offset == source->start || here->start == source->start);
    if (step.offset < 0 && !needs_state) {
        return NULL;
    }
    step.offset = needs_state ? source->start : step.offset;
    const char *subject = text_format(&sync->arena, "%s-%d: the acknowledgements", step.key.topic,
                                      step.key.partition);
    if (round->is_read_only) {
        losses_add(&session->report.pending, "%s of share group %s are not copied yet.", subject,
                   sync->group);
        return NULL;
    }
    if (!admin_alter_share_offsets(session->local, &sync->arena, sync->group,
                                   (struct reset_plan){&step, 1})) {
        return tolerate(sync, session->local, subject);
    }
    group_sync_note(sync, step.key, step.offset);
    subject = text_format(&sync->arena, "%s after offset %" PRId64, subject, step.offset);
    return needs_state ? tolerate(sync, share_state_copy(sync, source), subject) : NULL;
}

struct client *share_sync_group(struct group_sync *sync)
{
    static const struct share_offset absent = {.start = -1, .lag = -1};
    struct mirror_session *session = sync->round->session;
    struct share_offsets all;
    struct share_offsets followed = {0};
    struct share_offsets local;
    if (!admin_share_offsets(session->source, &sync->arena, sync->group, &all)) {
        return session->source;
    }
    EACH(source, all) {
        if (mirror_followed_topic(sync->round, source->key.topic) != NULL) {
            *ARRAY_PUSH(&sync->arena, followed) = *source;
        }
    }
    if (followed.count == 0) {
        return NULL;
    }
    if (!mirror_confirm_source(sync->round, sync->round->witness)) {
        return session->source;
    }
    if (!admin_share_offsets(session->local, &sync->arena, sync->group, &local)) {
        return session->local;
    }
    struct client *failed = tolerate(sync, copy_configs(sync), "The configs");
    for (int32_t i = 0; i < followed.count && failed == NULL; i++) {
        const struct share_offset *source = &followed.items[i];
        const struct share_offset *here = ADMIN_FIND(local, source->key);
        here = here != NULL ? here : &absent;
        if (!client_check(session->source, source->error_code, VIEW_NULL)) {
            return session->source;
        }
        failed = client_check(session->local, here->error_code, VIEW_NULL)
                     ? copy_partition(sync, source, here)
                     : session->local;
    }
    return failed;
}
