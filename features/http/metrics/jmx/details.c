/* Gauges come from a walk over the connections, so the data path does not keep them. */
#include "features/http/metrics/jmx/details.h"

#include <string.h>

#include "base/list_each.h"
#include "broker/request/request.h"
#include "messages/api_keys.h"

static void count_software(const struct connection *connection, int listener,
                           struct detail_sample *sample)
{
    for (int i = 0; i < COUNTED_SOFTWARE; i++) {
        struct software_count *entry = &sample->software[i];
        if (i == sample->software_count) {
            sample->software_count++;
            entry->listener = listener;
            memcpy(entry->name, connection->software_name, sizeof entry->name);
            memcpy(entry->version, connection->software_version, sizeof entry->version);
        }
        if (entry->listener == listener && strcmp(entry->name, connection->software_name) == 0 &&
            strcmp(entry->version, connection->software_version) == 0) {
            entry->connections++;
            return;
        }
    }
}

static void count_requests(const struct connection *connection, struct request_counts *counts)
{
    LIST_EACH(const struct request, request, &connection->requests, link) {
        bool waits = request->begun && !request->answered;
        counts->queued += !request->begun;
        counts->answered += request->answered;
        counts->waiting_produces += waits && request->api_key == API_PRODUCE;
        counts->waiting_fetches += waits && request->api_key == API_FETCH;
    }
}

void details_sample(const struct shard *shard, struct detail_sample *sample)
{
    const struct list *all = &shard->connections->all;
    sample->counters = shard->broker->details[shard->number];
    memcpy(sample->traffic, sample->counters.deleted_traffic, sizeof sample->traffic);
    topic_traffic_add_all(shard, sample->traffic);
    LIST_EACH(const struct connection, connection, all, link) {
        int listener = counted_listener(shard->broker, connection->listener);
        sample->connections[listener]++;
        if (connection->peer == NULL && listener < COUNTED_LISTENERS) {
            count_software(connection, listener, sample);
            count_requests(connection, &sample->requests);
        }
    }
}

void details_add_groups(struct coordinator_counts *sum, const struct coordinator_counts *part)
{
    sum->groups += part->groups;
    sum->empty += part->empty;
    sum->preparing_rebalance += part->preparing_rebalance;
    sum->completing_rebalance += part->completing_rebalance;
    sum->stable += part->stable;
    sum->offsets += part->offsets;
    sum->rebalances += part->rebalances;
}
