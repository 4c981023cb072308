/* `ottla quota`. */
#include <math.h>
#include <stdlib.h>

#include "cli/shortcuts/people.h"
#include "cli/shortcuts/report.h"
#include "client/admin/quota_list.h"
#include "client/util/units.h"

static const struct option_spec options[] = {
    {"user|u", "name", "The user; '' is the default of all users.", 0, "set|delete"},
    {"client-id", "id", "The client id, alone or with a user; '' is the default.", 0, "set|delete"},
    {"ip", "address", "The address; '' is the default.", 0, "set|delete"},
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

static void add_rows(struct arena *arena, json_t *rows, const struct quota *quota)
{
    json_t *entity = quota_json(quota);
    EACH(value, quota->values) {
        json_t *row = json_object();
        EACH_OF(type, quota_entity_types, QUOTA_ENTITY_TYPES) {
            const char *name = json_string_value(json_object_get(entity, (*type)[0]));
            json_object_set_new(row, (*type)[0],
                                json_of_string(view_is(view_text(name), "") ? "(default)" : name));
        }
        json_object_set_new(row, "quota", json_of_string(value->key));
        json_object_set_new(row, "value", json_string(text_format(arena, "%.15g", value->value)));
        json_array_append_new(rows, row);
    }
    json_decref(entity);
}

static int list(struct command *command)
{
    struct quotas quotas;
    int code = people_begin(command, 0, 0, "");
    if (code != 0) {
        return code;
    }
    if (!admin_list_quotas(command->client, command->arena, &quotas)) {
        return people_error(command, "list the quotas");
    }
    json_t *rows = json_array();
    EACH(quota, quotas) {
        if (options_has(command->options, "json")) {
            json_array_append_new(rows, quota_json(quota));
        } else {
            add_rows(command->arena, rows, quota);
        }
    }
    return report_print(command, rows, "No quotas.");
}

/* Reads the entity, and connects. Returns 0, or the exit code. */
static int begin(struct command *command, int min_words, struct quota *quota)
{
    EACH_OF(type, quota_entity_types, QUOTA_ENTITY_TYPES) {
        const char *name = options_value(command->options, (*type)[1]);
        if (name != NULL) {
            *ARRAY_PUSH(command->arena, quota->entity) = (struct quota_component){(*type)[1], name};
        }
    }
    return quota->entity.count == 0
               ? command_usage_error(command, "Give --user, --client-id, both, or --ip.")
               : people_begin(command, min_words, -1, "quota, such as producer_byte_rate=1MiB");
}

static int alter(struct command *command, const struct quota *quota, const char *sentence)
{
    return admin_alter_quotas(command->client, command->arena, quota)
               ? report_done(command, json_pack("{si}", "altered", quota->values.count), sentence)
               : people_error(command, "change the quotas");
}

static bool read_value(struct arena *arena, const char *pair, struct quota_value *value)
{
    const char *text;
    char *end;
    int64_t bytes;
    if (!text_cut(arena, pair, '=', &value->key, &text)) {
        return false;
    }
    if (text_ends_with(value->key, "_byte_rate") && units_parse_bytes(text, &bytes)) {
        value->value = (double)bytes;
        return true;
    }
    value->value = strtod(text, &end);
    return end != text && *end == 0 && isfinite(value->value);
}

static int set(struct command *command)
{
    struct quota quota = {0};
    EACH(pair, command->options->words) {
        if (!read_value(command->arena, *pair, ARRAY_PUSH(command->arena, quota.values))) {
            return command_usage_error(command, "A quota is name=number, not '%s'.", *pair);
        }
    }
    int code = begin(command, 1, &quota);
    return code != 0 ? code : alter(command, &quota, "Set the quotas.");
}

static int delete_quotas(struct command *command)
{
    struct quota quota = {0};
    struct quotas found;
    const struct strings keys = command->options->words;
    int code = begin(command, 0, &quota);
    if (code != 0) {
        return code;
    }
    if (!admin_describe_quotas(command->client, command->arena, quota.entity, &found)) {
        return people_error(command, "read the quotas");
    }
    if (found.count == 0) {
        return command_error("There are no such quotas.");
    }
    EACH(key, keys) {
        if (ARRAY_FIND(found.items->values, *key) == NULL) {
            return command_error("The quota %s is not set.", *key);
        }
    }
    EACH(value, found.items->values) {
        if (keys.count == 0 || strings_contain(keys, value->key)) {
            *ARRAY_PUSH(command->arena, quota.values) =
                (struct quota_value){value->key, .is_removed = true};
        }
    }
    return alter(command, &quota, "Deleted the quotas.");
}

int people_quota_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"list", "List the quotas.", list},
        {"set",
         "Set producer_byte_rate, consumer_byte_rate, request_percentage, controller_mutation_rate "
         "or connection_creation_rate.",
         set},
        {"delete", "Delete the named quotas of an entity, or all of them.", delete_quotas},
        {0},
    };
    static const struct command_spec spec = {
        "ottla quota", "Limits the throughput of clients.", options, NULL,
        subcommands,   "[name=value ... | name ...]",       true,    2};
    return command_main(&spec, count, words);
}
