/* Live records are written once more, so that the log before them can go. It is no picture of one
 * moment: each record is renewed with what is committed for its key then, unless a batch under way
 * has a later one for it, which would be overwritten. Happy path: in a first round over the groups
 * all old records go out, a batch at a time; in a second one none is met, and it is done. A record
 * that a batch under way was to replace is old still if that failed, and is met again. */
#include <assert.h>

#include "base/planted.h"
#include "broker/coordinator/group/machine.h"

enum {
    RENEWAL_BATCH_BYTES = 256 * 1024,
    OFFSET_BYTES = 64 /* of an offset's record, but for the names and the metadata */
};

static size_t offset_bytes(const struct stored_group *group, const struct stored_topic *topic,
                           const struct stored_offset *offset)
{
    return OFFSET_BYTES + group->id.length + topic->name.length + offset->value.metadata.length;
}

uint64_t coordinator_live_bytes(const struct coordinator *coordinator)
{
    uint64_t bytes = 0;
    const struct stored_group *group;
    const struct stored_topic *topic;
    for (group = coordinator->store.groups; group != NULL; group = group->hh.next) {
        bytes += group->id.length + group->value.length;
        for (topic = group->topics; topic != NULL; topic = topic->hh.next) {
            for (size_t i = 0; i < topic->count; i++) {
                bytes += offset_bytes(group, topic, &topic->offsets[i]);
            }
        }
    }
    return bytes;
}

/* Marks what the batches under way are to replace, or takes the marks away. */
static void mark_replaced(struct coordinator *coordinator, bool is_replaced)
{
    struct list *batches = &coordinator->batches;
    if (planted(PLANT_RENEWED_OVER_LATER)) {
        return;
    }
    for (struct list_link *link = list_first(batches); link != NULL;
         link = list_next(batches, link)) {
        const struct batch *batch = container_of(link, struct batch, link);
        for (size_t i = 0; i < batch->count; i++) {
            offset_store_replace(&coordinator->store, batch->views[i].key, is_replaced);
        }
    }
}

static bool has_room(const struct batch *batch, size_t bytes)
{
    assert(batch->kind == BATCH_RENEWAL);
    return batch->count == 0 || batch->bytes.length + bytes <= RENEWAL_BATCH_BYTES;
}

/* Adds the topic's old offsets; false when the batch is full. */
static bool renew_topic(struct coordinator *coordinator, const struct stored_group *group,
                        const struct stored_topic *topic, struct batch *batch)
{
    struct renewal *renewal = &coordinator->renewal;
    for (size_t i = 0; i < topic->count; i++) {
        const struct stored_offset *offset = &topic->offsets[i];
        if (offset->order > renewal->last_order) {
            continue;
        }
        renewal->is_round_clean = false;
        if (offset->is_replaced || offset_store_is_open(&coordinator->store, group->id,
                                                        topic->name, offset->partition)) {
            continue;
        }
        if (!has_room(batch, offset_bytes(group, topic, offset))) {
            return false;
        }
        coordinator_batch_put_offset(batch, group->id, topic->name, offset->partition,
                                     &offset->value);
    }
    return true;
}

/* Adds the group's old records; false when the batch is full. */
static bool renew_group(struct coordinator *coordinator, const struct stored_group *group,
                        struct batch *batch)
{
    struct renewal *renewal = &coordinator->renewal;
    if (group->value.data != NULL && group->order <= renewal->last_order) {
        renewal->is_round_clean = false;
        if (!group->is_replaced && !has_room(batch, group->id.length + group->value.length)) {
            return false;
        }
        if (!group->is_replaced) {
            coordinator_batch_put_group_value(batch, group->id, group->value);
        }
    }
    bool has_all = true;
    const struct stored_topic *topic;
    for (topic = group->topics; topic != NULL && has_all; topic = topic->hh.next) {
        has_all = renew_topic(coordinator, group, topic, batch);
    }
    return has_all;
}

/* Appends the next batch of old records, or finds that there are none. */
static void renew_some(struct coordinator *coordinator)
{
    struct renewal *renewal = &coordinator->renewal;
    struct offset_store *store = &coordinator->store;
    struct batch *batch = coordinator_batch_new(BATCH_RENEWAL, VIEW_NULL);
    mark_replaced(coordinator, true);
    while (store->next != NULL && renew_group(coordinator, store->next, batch)) {
        store->next = store->next->hh.next;
    }
    mark_replaced(coordinator, false);
    if (store->next == NULL) {
        renewal->state = renewal->is_round_clean ? RENEWAL_DONE : RENEWAL_RUNS;
        renewal->is_round_clean = true;
        store->next = store->groups;
    }
    if (batch->count > 0) {
        assert(renewal->state == RENEWAL_RUNS);
        (void)coordinator_emit(coordinator, batch);
    } else {
        coordinator_batch_free(batch);
    }
    renewal->last_batch = coordinator->batch_id;
}

void coordinator_renew(struct coordinator *coordinator)
{
    assert(coordinator->active && !coordinator->in_host);
    /* What a transaction holds is not renewed, and may come into force later. */
    bool may = coordinator->store.transactions == NULL && !coordinator->has_unknown_records;
    coordinator->renewal = (struct renewal){
        .state = may ? RENEWAL_RUNS : RENEWAL_NONE,
        .last_order = coordinator->store.order,
        .is_round_clean = true,
    };
    coordinator->store.next = coordinator->store.groups;
    if (may) {
        renew_some(coordinator);
    }
}

void coordinator_renewal_continue(struct coordinator *coordinator)
{
    struct list_link *first = list_first(&coordinator->batches);
    assert(coordinator->renewal.last_batch <= coordinator->batch_id);
    bool waits = first != NULL &&
                 container_of(first, struct batch, link)->id <= coordinator->renewal.last_batch;
    if (coordinator->renewal.state == RENEWAL_RUNS && !waits) {
        renew_some(coordinator);
    }
}

enum coordinator_renewal coordinator_renewal(const struct coordinator *coordinator)
{
    return coordinator->renewal.state;
}
