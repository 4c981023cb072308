/* A request that was forwarded, or sent to a controller listener, passes as in Kafka. If its stores
 * turn out to be unreadable, the broker logs that and keeps the previous ones. */
#include "broker/api/admin/store_validation.h"

#include <assert.h>

#include "broker/config/describe.h"
#include "broker/config/value.h"
#include "broker/node.h"
#include "broker/request/authorize.h"
#include "broker/security/node_security.h"

void store_changes_add(struct request *request, struct store_changes *changes, struct view name,
                       struct view value)
{
    struct view listener;
    enum config_key key;
    if (!store_key_parse(name, &listener, &key)) {
        return;
    }
    if (changes->count == STORE_SETTINGS_MAX) {
        changes->is_too_long = true;
        return;
    }
    if ((changes->count & (changes->count - 1)) == 0) { /* full at each power of two */
        struct store_setting *items =
            request_take(request, 2 * changes->count + 1, sizeof *changes->items);
        for (size_t i = 0; i < changes->count; i++) {
            items[i] = changes->items[i];
        }
        changes->items = items;
    }
    changes->items[changes->count++] = (struct store_setting){.name = name, .value = value};
}

struct view store_changes_fault(struct request *request, int8_t type, struct view resource,
                                const struct store_changes *changes, bool replaces)
{
    const struct broker *broker = request->home->broker;
    struct security_failure failure;
    int64_t id = -1;
    assert(changes->count <= STORE_SETTINGS_MAX);
    if (type != CONFIG_RESOURCE_BROKER || (changes->count == 0 && !replaces) ||
        changes->is_too_long || !config_number_parse(resource, &id) ||
        !request_may_quietly(request, request->home, ACL_ALTER_CONFIGS, ACL_CLUSTER,
                             ACL_CLUSTER_NAME)) {
        return VIEW_NULL;
    }
    if (id == broker->node_id) {
        return node_tls_validate(node_security_tls(broker->security), changes->items,
                                 changes->count, replaces, &failure)
                   ? VIEW_NULL
                   : arena_format(&request->arena, "%s", failure.text);
    }
    if (changes->count == 0 || request->connection == NULL ||
        request->connection->listener->is_controller) {
        return VIEW_NULL;
    }
    return arena_format(&request->arena,
                        "Only broker %lld can validate its stores; send the request to it",
                        (long long)id);
}
