/* Mirrors of other clusters: their APIs and their life cycle. */
#include "broker/api/columns.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "features/all.h"
#include "features/mirror/api/handlers.h"
#include "features/mirror/copy/service.h"
#include "features/mirror/metrics.h"
#include "features/mirror/mirrors.h"

static const struct service services[] = {
    {API_ALTER_MIRROR, ON_BROKER | INSIDE, CLUSTER(ALTER), alter_mirror_handle,
     access_respond_with_error, .changes = true},
    {API_DESCRIBE_MIRRORS, ON_BROKER, CLUSTER(DESCRIBE), describe_mirrors_handle},
    {API_UPDATE_MIRROR, ON_BROKER | INSIDE, CLUSTER(CLUSTER_ACTION), update_mirror_handle,
     access_respond_with_error, update_mirror_check, .changes = true, .is_routine = true},
    {0},
};

static enum status configure(struct broker *broker, struct service_memory *memory)
{
    broker->mirrors = mirrors_new(broker, &mirror_service, memory);
    return STATUS_OK;
}

static void tick(struct broker *broker, uint64_t now_ms)
{
    (void)now_ms;
    mirrors_tick(broker->mirrors, &broker->shards[0].metadata->cluster->mirrors);
}

static void before_stop(struct broker *broker)
{
    if (broker->mirrors != NULL) {
        mirrors_stop(broker->mirrors);
    }
}

static void release(struct broker *broker)
{
    if (broker->mirrors != NULL) {
        mirrors_free(broker->mirrors);
    }
}

const struct node_feature mirror_feature = {
    .services = services,
    .configure = configure,
    .tick = tick,
    .before_stop = before_stop,
    .free = release,
    .render = render_mirrors,
};
