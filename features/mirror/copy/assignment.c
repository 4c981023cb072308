/* The assignment is rebuilt from each DescribeMirrors response. */
#include "features/mirror/copy/assignment.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "io/clock.h"

struct source_id {
    struct uuid id;
    const char *name;
};

static int compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct uuid));
}

void copy_assignment_replace(struct copy_assignment *assignment, struct arena arena,
                             const struct describe_mirrors_response_mirror *mirror)
{
    static const struct copy fresh = {
        .end_offset = -1, .leader = -1, .fetching_from = -1, .source_end = -1};
    struct copy_assignment next = {arena, mirror};
    int32_t led = 0;
    EACH_FIELD(topic, mirror->topics) {
        led += topic->led_count;
    }
    next.items = ARRAY_NEW(&next.arena, led, struct copy);
    EACH_FIELD(topic, mirror->topics) {
        if (topic->stop_reason.data != NULL && !mirror_is_sealing(mirror->state)) {
            continue;
        }
        const char *name = text_of(&next.arena, topic->name);
        *ARRAY_PUSH(&next.arena, next.source_ids) =
            (struct source_id){topic->source_topic_id, name};
        EACH_FIELD(partition, topic->led) {
            const struct topic_partition key = {name, partition->partition};
            const struct copy *known = ADMIN_FIND(*assignment, key);
            struct copy *copy = &next.items[next.count++];
            *copy =
                known != NULL && known->group_id == (uint64_t)partition->group_id ? *known : fresh;
            assert(copy->phase != COPY_PROBING);
            copy->key = key;
            copy->topic = topic;
            copy->group_id = (uint64_t)partition->group_id;
        }
    }
    ARRAY_SORT(next, admin_compare_partitions);
    ARRAY_SORT(next.source_ids, compare_ids);
    arena_free(&assignment->arena);
    *assignment = next;
}

const char *copy_assignment_name(const struct copy_assignment *assignment, struct uuid source_id)
{
    size_t count = (size_t)assignment->source_ids.count;
    const struct source_id *found = count > 0 ? bsearch(&source_id, assignment->source_ids.items,
                                                        count, sizeof *found, compare_ids)
                                              : NULL;
    return found != NULL ? found->name : "";
}

static void fail(struct copy *copy, int error, bool is_local)
{
    assert(error != KAFKA_NONE);
    if (copy->error == KAFKA_NONE) {
        copy->failing_since_ms = clock_monotonic_ms();
    }
    copy->error = error;
    copy->is_local_error = is_local;
    copy->fetching_from = -1;
    copy->empty_fetches = 0;
    copy->tip.is_verified = false;
}

void copy_fail_at_source(struct copy *copy, int error)
{
    fail(copy, error, false);
    copy->leader = -1;
    if (uuid_is_zero(copy->topic->source_topic_id)) {
        copy->source_end = -1; /* it may be another topic now */
    }
}

void copy_fail_locally(struct copy *copy, int error)
{
    fail(copy, error, true);
    copy->phase = COPY_UNKNOWN;
    copy->staged_end = 0;
}
