/* The findings of `ottla doctor`. This node reaches the others on the inter-broker listener. */
#include "client/admin/doctor/findings.h"
#include "client/admin/doctor/sync_times.h"
#include "features/http_api/handlers.h"

json_t *api_get_doctor(struct exchange *exchange)
{
    struct cluster_facts facts;
    if (!api_ready(exchange) ||
        !doctor_gather(exchange->client, exchange->arena, API_TIMEOUT_MS / 2, &facts)) {
        return NULL;
    }
    return json_pack("{soso}", "items", doctor_json(doctor_examine(exchange->arena, &facts)),
                     "sync_times", sync_times_json(&facts));
}

json_t *api_list_findings(struct exchange *exchange)
{
    struct cluster_facts facts = {0};
    bool is_complete;
    if (!api_ready(exchange) ||
        !doctor_gather_live(exchange->client, exchange->arena, &facts, &is_complete)) {
        return NULL;
    }
    return json_pack("{sosb}", "items", doctor_json(doctor_live_findings(exchange->arena, &facts)),
                     "complete", is_complete);
}
