/* The consumption archive: the events of the core that it records, and its life cycle. */
#include "broker/coordinator/group/coordinator.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "features/consumption/events.h"
#include "features/consumption/metrics.h"
#include "features/consumption/writer.h"
#include "features/all.h"

static void describe_committer(const struct request *request, const struct topic_image *topic,
                               struct buffer *out)
{
    if (consumption_is_archived(topic)) {
        consumption_describe_client(request, out);
    }
}

static void offset_moved(struct shard *shard, const struct offset_move *move, struct view client)
{
    const struct topic_image *topic = metadata_topic(shard->metadata, move->topic);
    if (move->removal == OFFSET_STAYS && consumption_is_archived(topic)) {
        const struct consumption_source source = {shard, topic, move->partition, move->group,
                                                  client};
        consumption_committed(&source, move->previous, move->offset);
    }
}

static void gap_found(struct shard *shard, const struct gap_key *key, const struct GAP *gap)
{
    const struct topic_image *topic = metadata_topic_by_id(shard->metadata, key->topic_id);
    if (consumption_is_archived(topic)) {
        const struct consumption_source source = {shard, topic, key->partition, key->group_id};
        consumption_missed(&source, gap);
    }
}

const struct node_feature consumption_feature = {
    .stop_shard = consumption_stop,
    .close_shard = consumption_close,
    .describe_committer = describe_committer,
    .offset_moved = offset_moved,
    .gap_found = gap_found,
    .render = render_consumption,
};
