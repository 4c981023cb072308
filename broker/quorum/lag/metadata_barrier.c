/* A shard runs one check at a time for all its barriers: it gets the controller's offset, and waits
 * for this node to reach it. The request is the auto-creation of an invalid name. A controller of
 * any release rejects that only after it has confirmed its leadership with ReadIndex. */
#include "broker/quorum/lag/metadata_barrier.h"

#include <stdlib.h>

#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/quorum/auto_create_call.h"
#include "messages/errors.h"

struct metadata_checks {
    struct controller_call call;
    struct buffer body;
    bool is_calling;
    uint64_t started;            /* the number of the latest check */
    uint64_t passed;             /* that of the latest successful one */
    uint64_t announced_group_id; /* the highest, when the latest check started */
    uint64_t passed_group_id;    /* likewise, for the latest successful one */
};

static struct metadata_checks *checks_of(struct shard *shard)
{
    struct controller_calls *calls = shard->controller_calls;
    if (calls->checks == NULL) {
        calls->checks = memory_new_zero(1, sizeof *calls->checks);
    }
    return calls->checks;
}

static void responded(struct controller_call *call, int16_t error, struct view body)
{
    struct metadata_checks *checks = container_of(call, struct metadata_checks, call);
    checks->is_calling = false;
    if (error == KAFKA_NONE && auto_create_result(call, body) == KAFKA_INVALID_TOPIC_EXCEPTION) {
        checks->passed = checks->started;
        checks->passed_group_id = checks->announced_group_id;
    }
}

static void start_check(struct shard *shard)
{
    struct metadata_checks *checks = checks_of(shard);
    if (checks->is_calling) {
        return;
    }
    checks->is_calling = true;
    checks->started++;
    checks->announced_group_id = atomic_load(&shard->broker->directory->max_announced_id);
    checks->call.done = responded;
    auto_create_call(shard, &checks->call, VIEW_LITERAL(TOPIC_CLUSTER_METADATA), &checks->body);
}

bool metadata_barrier_pass(struct shard *shard, struct metadata_barrier *barrier)
{
    const struct metadata_checks *checks = checks_of(shard);
    if (barrier->check == 0) {
        barrier->check = checks->started + 1; /* one in flight may have an older offset */
    }
    if (checks->passed >= barrier->check) {
        return true;
    }
    start_check(shard);
    return false;
}

/* The check is for an id that the metadata never gets, because its log has lost its end. */
bool metadata_lacks_announced_group(struct shard *shard)
{
    uint64_t id = atomic_load(&shard->broker->directory->max_announced_id);
    if (metadata_has_created_group(shard->broker, id) || id <= checks_of(shard)->passed_group_id) {
        return false;
    }
    start_check(shard);
    return true;
}

void metadata_checks_free(struct shard *shard)
{
    struct metadata_checks *checks = shard->controller_calls->checks;
    if (checks != NULL) {
        buffer_free(&checks->body);
        free(checks);
    }
}
