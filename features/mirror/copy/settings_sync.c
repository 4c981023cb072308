/* Quotas, group configs and the brokers' defaults. They are compared in a check, and copied only at
 * the promotion, so the source's latest values count. A value that is set here stays. */
#include <string.h>

#include "client/admin/configs.h"
#include "client/admin/users.h"
#include "messages/alter_client_quotas.h"
#include "messages/describe_client_quotas.h"
#include "messages/describe_delegation_token.h"
#include "features/mirror/copy/coordinator.h"
#include "features/mirror/copy/strictness.h"

enum { GROUPS_AT_ONCE = 512, QUOTAS_AT_ONCE = 1000, KEYS_IN_A_LINE = 5 };

#define QUOTA_ENTRY describe_client_quotas_response_entry_data

static bool keeps_identity(const struct mirror_round *round)
{
    return round->session->host->mirror->keeps_identity;
}

static void list_rest(struct mirror_round *round, const char *subject, struct strings keys)
{
    for (int32_t i = 0; i < keys.count; i += KEYS_IN_A_LINE) {
        const struct strings line = {
            keys.items + i, keys.count - i < KEYS_IN_A_LINE ? keys.count - i : KEYS_IN_A_LINE};
        losses_add(&round->session->report.warnings, "%s: %s %s not copied.", subject,
                   strings_join(round->arena, line, ", "), line.count > 1 ? "are" : "is");
    }
}

static const char *setting_text(struct arena *arena, const char *name, const char *value)
{
    return value != NULL ? text_format(arena, "%s=%.100s", name, value) : name;
}

/* A source that lacks the API has no such setting. An error that may pass holds the promotion. */
static void report_failure(struct mirror_round *round, const char *subject, struct failure failure)
{
    if (kafka_error_is_retriable(failure.code) || failure.code == FAILURE_INTERRUPTED) {
        mirror_problem(round->session, NULL, text_format(round->arena, "Cannot copy %s", subject),
                       failure.message);
    } else if (failure.code != KAFKA_UNSUPPORTED_VERSION) {
        losses_add(&round->session->report.warnings, "Cannot copy %s: %s", subject,
                   failure.message);
    }
}

/* Quotas -------------------------------------------------------------------------------------- */

struct quota_row {
    const char *name; /* the entity and the key */
    const struct QUOTA_ENTRY *entry;
    const struct describe_client_quotas_response_value_data *value;
};

struct quota_rows {
    struct quota_row *items;
    int32_t count;
};

static const char *entity_text(struct arena *arena, const struct QUOTA_ENTRY *entry)
{
    struct strings parts = {0};
    EACH_FIELD(part, entry->entity) {
        const char *type = text_of(arena, part->entity_type);
        strings_add(arena, &parts,
                    part->entity_name.data != NULL
                        ? text_format(arena, "%s '%.*s'", type, VIEW_PRINT(part->entity_name))
                        : text_format(arena, "the default %s", type));
    }
    strings_sort_unique(&parts);
    return strings_join(arena, parts, " and ");
}

static bool read_quotas(struct mirror_round *round, struct client *client, struct quota_rows *rows)
{
    struct arena *arena = round->arena;
    struct describe_client_quotas_response response;
    if (!client_request(client, TO_ANY, API_DESCRIBE_CLIENT_QUOTAS,
                        &(struct describe_client_quotas_request){0}, arena, &response) ||
        !client_check(client, response.error_code, response.error_message)) {
        report_failure(round, "the quotas", client_failure(client));
        return false;
    }
    EACH_FIELD(entry, response.entries) {
        EACH_FIELD(value, entry->values) {
            *ARRAY_PUSH(arena, *rows) = (struct quota_row){
                text_format(arena, "%.*s of %s", VIEW_PRINT(value->key), entity_text(arena, entry)),
                entry, value};
        }
    }
    ARRAY_SORT(*rows, array_compare_names);
    return true;
}

/* The rows have one key, so no entity comes twice. */
static void write_quotas(struct mirror_round *round, struct quota_rows rows)
{
    struct client *local = round->session->local;
    struct arena *arena = round->arena;
    struct alter_client_quotas_request request = {0};
    struct alter_client_quotas_response response = {0};
    EACH(row, rows) {
        struct alter_client_quotas_request_entry_data *entry = ADMIN_PUSH(arena, request.entries);
        EACH_FIELD(part, row->entry->entity) {
            *ADMIN_PUSH(arena, entry->entity) = (struct alter_client_quotas_request_entity_data){
                part->entity_type, part->entity_name};
        }
        *ADMIN_PUSH(arena, entry->ops) =
            (struct alter_client_quotas_request_op_data){row->value->key, row->value->value};
    }
    bool is_done =
        client_request(local, TO_CONTROLLER, API_ALTER_CLIENT_QUOTAS, &request, arena, &response);
    EACH_FIELD(result, response.entries) {
        is_done = is_done && client_check(local, result->error_code, result->error_message);
    }
    if (!is_done) {
        report_failure(round, "all quotas", client_failure(local));
    }
}

static void sync_quotas(struct mirror_round *round)
{
    struct quota_rows theirs = {0};
    struct quota_rows ours = {0};
    struct quota_rows added = {0};
    if (!read_quotas(round, round->session->source, &theirs) || theirs.count == 0 ||
        !read_quotas(round, round->session->local, &ours)) {
        return;
    }
    EACH(row, theirs) {
        const struct quota_row *here = ARRAY_FIND(ours, row->name);
        if (here != NULL ? here->value->value != row->value->value : !keeps_identity(round)) {
            list_rest(round, "Quotas", (struct strings){&row->name, 1});
        } else if (here == NULL && round->is_final) {
            if (added.count == QUOTAS_AT_ONCE ||
                (added.count > 0 && !view_equal(added.items->value->key, row->value->key))) {
                write_quotas(round, added);
                added.count = 0;
            }
            *ARRAY_PUSH(round->arena, added) = *row;
        }
    }
    if (added.count > 0) {
        write_quotas(round, added);
    }
}

/* Configs ------------------------------------------------------------------------------------- */

static bool describe(struct mirror_round *round, struct client *client, enum admin_resource type,
                     struct strings names, struct resource_configs *configs)
{
    bool is_read = admin_describe_configs(client, round->arena, type, names, false, configs);
    EACH(config, *configs) {
        is_read = is_read &&
                  client_check(client, config->failure.code, view_text(config->failure.message));
    }
    if (!is_read) {
        report_failure(round, type == ADMIN_GROUP ? "the groups' configs" : "the brokers' configs",
                       client_failure(client));
    }
    return is_read;
}

/* A default that could delete records reaches every topic here, also those of no mirror. */
static bool has_only_mirrored_topics(struct mirror_round *round)
{
    struct topic_infos topics = {0};
    bool is_safe = client_fetch_topics(round->session->local, NULL, round->arena, &topics);
    EACH(topic, topics) {
        is_safe &= topic->is_internal || strcmp(topic->name, "_schemas") == 0 ||
                   ARRAY_FIND(round->status->topics, topic->name) != NULL;
    }
    return is_safe;
}

static bool change(struct mirror_round *round, enum admin_resource type, const char *name,
                   struct props values)
{
    struct client *local = round->session->local;
    return round->is_final
               ? admin_alter_config(local, round->arena, type, name, values, (struct strings){0})
               : admin_validate_config(local, round->arena, type, name, values);
}

/* Compares the values that the source has from `origin`. Each is tried alone if they fail
 * together. Returns the keys that the promotion copies. */
static struct strings sync_configs(struct mirror_round *round, enum admin_resource type,
                                   int8_t origin, const struct resource_config *theirs,
                                   const struct resource_config *ours)
{
    struct client *local = round->session->local;
    struct arena *arena = round->arena;
    struct strings rest = {0};
    struct strings copied = {0};
    struct props added = {0};
    EACH(entry, theirs->entries) {
        const struct admin_config *here = ARRAY_FIND(ours->entries, entry->name);
        enum mirror_key fate = round->session->host->key_fate(type, entry->name, entry->value);
        if (entry->source != origin || entry->value == NULL || fate == MIRROR_KEY_IS_MOOT ||
            (here != NULL && view_equal(view_text(here->value), view_text(entry->value)))) {
            continue;
        }
        if (fate >= MIRROR_KEY_TRAVELS && keeps_identity(round) &&
            (here == NULL || here->source != origin) &&
            (fate == MIRROR_KEY_TRAVELS || has_only_mirrored_topics(round))) {
            props_set(arena, &added, entry->name, entry->value);
        } else {
            strings_add(arena, &rest, setting_text(arena, entry->name, entry->value));
        }
    }
    bool are_all_copied = added.count == 0 || change(round, type, theirs->name, added);
    EACH(one, added) {
        if (are_all_copied || change(round, type, theirs->name, (struct props){one, 1})) {
            strings_add(arena, &copied, one->key);
        } else if (kafka_error_is_retriable(client_failure(local).code)) {
            report_failure(round, one->key, client_failure(local));
            return copied;
        } else {
            strings_add(arena, &rest, setting_text(arena, one->key, one->value));
        }
    }
    list_rest(round,
              type == ADMIN_GROUP ? text_format(arena, "Group %s", theirs->name)
                                  : "The brokers' defaults",
              rest);
    return copied;
}

/* Kafka 4.0 has group configs, but cannot list the groups that have any. */
static bool list_configured_groups(struct mirror_round *round, struct strings *names)
{
    struct client *source = round->session->source;
    struct resource_configs probe;
    if (admin_list_config_resources(source, round->arena, ADMIN_GROUP, names)) {
        return true;
    }
    if (client_failure(source).code != KAFKA_UNSUPPORTED_VERSION) {
        report_failure(round, "the groups' configs", client_failure(source));
        return false;
    }
    *names = round->groups;
    return names->count > 0 &&
           admin_describe_configs(source, round->arena, ADMIN_GROUP,
                                  (struct strings){names->items, 1}, false, &probe) &&
           probe.items->failure.code != KAFKA_INVALID_REQUEST;
}

static void sync_groups(struct mirror_round *round)
{
    struct strings all = {0};
    bool goes_on = list_configured_groups(round, &all);
    for (int32_t i = 0; i < all.count && goes_on; i += GROUPS_AT_ONCE) {
        const struct strings names = {
            all.items + i, all.count - i < GROUPS_AT_ONCE ? all.count - i : GROUPS_AT_ONCE};
        struct resource_configs theirs;
        struct resource_configs ours;
        goes_on = describe(round, round->session->source, ADMIN_GROUP, names, &theirs) &&
                  describe(round, round->session->local, ADMIN_GROUP, names, &ours);
        for (int32_t n = 0; n < names.count && goes_on; n++) {
            sync_configs(round, ADMIN_GROUP, ADMIN_SOURCE_GROUP, ARRAY_FIND(theirs, names.items[n]),
                         ARRAY_FIND(ours, names.items[n]));
        }
    }
}

/* The cluster's defaults, and then all values of its first broker. */
static bool describe_brokers(struct mirror_round *round, struct client *client,
                             struct resource_configs *configs)
{
    struct cluster_info cluster;
    if (!client_cluster(client, round->arena, &cluster)) {
        report_failure(round, "the brokers' configs", client_failure(client));
        return false;
    }
    const char *names[] = {"", text_number(round->arena, cluster.nodes.items->id)};
    return describe(round, client, ADMIN_BROKER, (struct strings){names, 2}, configs);
}

static bool is_set(const struct admin_config *entry)
{
    return entry != NULL && entry->source != ADMIN_SOURCE_DEFAULT;
}

/* Of a password, only its presence can be compared. */
static bool differs(const struct admin_config *entry, const struct admin_config *own,
                    const char *here)
{
    if (entry->is_sensitive) {
        return is_set(entry) && !is_set(own);
    }
    return (is_set(entry) || is_set(own)) && !view_equal(view_text(entry->value), view_text(here));
}

/* Names each value of the source's broker that differs here, unless it is known not to matter. One
 * that would admit more clients, or delete records sooner, stops a switch. */
static void compare_brokers(struct mirror_round *round, const struct resource_config *theirs,
                            const struct resource_config *ours, struct strings copied)
{
    struct mirror_host *host = round->session->host;
    struct losses *losses = &round->session->report.losses;
    struct arena *arena = round->arena;
    struct strings rest = {0};
    bool is_open = strictness_has_plaintext(arena, theirs);
    if (keeps_identity(round) && !is_open && strictness_has_plaintext(arena, ours)) {
        losses_add(losses, "Access control: a listener here is PLAINTEXT, but none of the source.");
    }
    is_open = is_open && view_text(admin_config_value(theirs, "authorizer.class.name")).length == 0;
    EACH(entry, theirs->entries) {
        const struct admin_config *own = ARRAY_FIND(ours->entries, entry->name);
        const char *here = own != NULL ? own->value : host->listener_value(host, entry->name);
        enum mirror_key fate = host->key_fate(ADMIN_BROKER, entry->name, entry->value);
        if (fate == MIRROR_KEY_IS_MOOT || strings_contain(copied, entry->name) ||
            !differs(entry, own, here)) {
            continue;
        }
        const char *text = setting_text(arena, entry->name, entry->value);
        bool is_guard = fate == MIRROR_KEY_LIMITS_RECORDS || fate == MIRROR_KEY_GUARDS_RECORDS ||
                        (fate == MIRROR_KEY_LIMITS_ACCESS && !is_open);
        if (is_guard && keeps_identity(round) && !entry->is_sensitive &&
            !strictness_is_kept(arena, theirs, ours, entry, here, copied)) {
            losses_add(losses, "The source's brokers have %s, but here it is %s.",
                       entry->value != NULL ? text : text_format(arena, "no %s", entry->name),
                       here != NULL && here[0] != '\0' ? here : "not set");
        } else if ((is_set(entry) || keeps_identity(round)) &&
                   entry->source != ADMIN_SOURCE_DEFAULT_BROKER) {
            strings_add(arena, &rest, text);
        }
    }
    list_rest(round, "The settings of the source's brokers", rest);
}

static void sync_brokers(struct mirror_round *round)
{
    struct resource_configs theirs;
    struct resource_configs ours;
    if (describe_brokers(round, round->session->source, &theirs) &&
        describe_brokers(round, round->session->local, &ours)) {
        struct strings copied = sync_configs(round, ADMIN_BROKER, ADMIN_SOURCE_DEFAULT_BROKER,
                                             theirs.items, ours.items);
        compare_brokers(round, &theirs.items[1], &ours.items[1], copied);
    } else if (keeps_identity(round)) {
        losses_add(&round->session->report.losses,
                   "The brokers' settings cannot be compared, so this cluster may admit more "
                   "clients, or delete records sooner.");
    }
}

/* Others -------------------------------------------------------------------------------------- */

static void list_others(struct mirror_round *round)
{
    struct client *source = round->session->source;
    struct strings names = {0};
    struct describe_delegation_token_response tokens;
    if (admin_list_config_resources(source, round->arena, ADMIN_CLIENT_METRICS, &names)) {
        list_rest(round, "Subscriptions to client metrics", names);
    }
    if (client_request(source, TO_ANY, API_DESCRIBE_DELEGATION_TOKEN,
                       &(struct describe_delegation_token_request){NULL, -1}, round->arena,
                       &tokens) &&
        tokens.tokens_count > 0) {
        losses_add(&round->session->report.warnings, "%d delegation tokens are not copied.",
                   tokens.tokens_count);
    }
    if (ARRAY_FIND(round->topics, "__mqtt_state") != NULL) {
        losses_add(&round->session->report.warnings,
                   "MQTT sessions and retained messages are not copied.");
    }
}

void mirror_sync_settings(struct mirror_round *round)
{
    sync_quotas(round);
    sync_groups(round);
    sync_brokers(round);
    list_others(round);
}
