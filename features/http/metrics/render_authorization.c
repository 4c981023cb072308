/* Metrics of the authorizer and the audit log. A node without them has none. */
#include "features/http/metrics/render.h"

#include <assert.h>

#include "broker/node.h"
#include "broker/security/audit_output.h"

void render_authorization(struct exposition *out, const struct broker *broker,
                          const struct snapshot *snapshot)
{
    assert(snapshot->shard_count == broker->shard_count);
    if (audit_output_is_on()) {
        metric_counter(out, "ottla_audit_dropped_lines_total", (double)audit_output_dropped(),
                       "Audit lines that exceeded a limit or could not be written.");
    }
    if (broker->authorizer == NULL) {
        return;
    }
    metric_family(out, "ottla_authorization_denials_total", METRIC_COUNTER,
                  "Operations that the authorizer denied.");
    for (enum acl_resource resource = ACL_TOPIC; resource < ACL_RESOURCE_END; resource++) {
        struct buffer labels = {0};
        uint64_t denials = 0;
        for (int i = 0; i < snapshot->shard_count; i++) {
            denials += snapshot->shards[i].counters.denials[resource];
        }
        metric_label(&labels, "resource_type", view_text(acl_resource_name(resource)));
        metric_sample(out, buffer_view(&labels), (int64_t)denials);
        buffer_free(&labels);
    }
}
