/* Which replica may serve a Fetch (KIP-392). */
#include "broker/api/records/fetch_replica.h"

#include "broker/metadata/cache/metadata_cache.h"
#include "broker/node.h"
#include "broker/request/request.h"
#include "broker/metadata/cluster_image.h"
#include "broker/metadata/topic_image.h"
#include "broker/peer/peers.h"
#include "messages/errors.h"

#define RACK_AWARE_SELECTOR "org.apache.kafka.common.replica.RackAwareReplicaSelector"

enum { FIRST_RACK_VERSION = 11, FIRST_REPLICA_STATE_VERSION = 15 };

void fetch_replica_begin(struct fetch *fetch)
{
    const struct fetch_request *message = fetch->request->message;
    const struct config *config = fetch->request->home->broker->config;
    int16_t version = fetch->request->api_version;
    int32_t replica_id = version < FIRST_REPLICA_STATE_VERSION ? message->replica_id
                                                               : message->replica_state.replica_id;
    fetch->any_replica = version >= FIRST_RACK_VERSION && replica_id < 0;
    fetch->nearer = fetch->any_replica && message->rack_id.length > 0 &&
                    !view_equal(view_text(fetch->request->home->broker->rack), message->rack_id) &&
                    view_is(config_text(config, CONFIG_REPLICA_SELECTOR_CLASS),
                            RACK_AWARE_SELECTOR);
}

int32_t fetch_replica_nearer(const struct fetch_part *part, const struct partition *partition)
{
    const struct fetch_request *message = part->fetch->request->message;
    return part->fetch->nearer
               ? replica_in_rack(partition, message->rack_id, part->asked.fetch_offset)
               : -1;
}

int16_t fetch_replica_out_of_range(const struct fetch_part *part,
                                   const struct partition *partition)
{
    bool is_ahead = part->asked.fetch_offset > replica_end(partition, READ_UNCOMMITTED);
    return is_ahead && partition_lags(partition) ? KAFKA_NONE : KAFKA_OFFSET_OUT_OF_RANGE;
}
