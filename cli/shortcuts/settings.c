/* Only a change that loses something asks. */
#include "cli/shortcuts/settings.h"

#include <string.h>

#include "cli/shortcuts/loss_report.h"
#include "cli/shortcuts/people.h"
#include "cli/shortcuts/report.h"
#include "client/util/units.h"

bool people_read_settings(const struct command *command, struct props *settings)
{
    struct strings pairs = options_values(command->options, "config");
    EACH(pair, pairs) {
        if (strchr(*pair, '=') == NULL) {
            return command_usage_error(command, "--config takes key=value, not '%s'.", *pair) == 0;
        }
    }
    props_set_pairs(command->arena, settings, pairs);
    EACH(setting, *settings) {
        setting->value = units_resolve(command->arena, setting->key, setting->value);
        const char *advice = units_advice(setting->key, setting->value);
        if (advice != NULL) {
            command_error("%s=%s: %s", setting->key, setting->value, advice);
        }
    }
    return true;
}

json_t *people_setting_rows(const struct command *command, const struct resource_config *config,
                            enum admin_config_source max_source)
{
    json_t *rows = json_array();
    EACH(entry, config->entries) {
        if (entry->source <= (int)max_source || options_has(command->options, "all")) {
            json_array_append_new(rows,
                                  json_pack("{sososs}", "setting", json_of_string(entry->name),
                                            "value", json_of_string(entry->value), "source",
                                            admin_config_source_name(entry->source)));
        }
    }
    return rows;
}

bool people_accept_change(struct command *command, const struct planned_change *change, int *code)
{
    const struct options *given = command->options;
    struct losses losses = {command->arena};
    bool is_dry_run = options_has(given, "dry-run");
    bool is_accepted = options_has(given, "accept-loss") ||
                       (options_define(given, "yes") && options_has(given, "yes"));
    if (!admin_change_losses(command->client, change, is_dry_run, &losses)) {
        *code = people_error(command, "change %s %s",
                             change->type == ADMIN_TOPIC ? "topic" : "the settings of",
                             change->name[0] != 0 ? change->name : "all brokers");
        return false;
    }
    *code = loss_report(command, "This change loses or stops:", losses.items, losses.count,
                        is_accepted || is_dry_run || people_asks(command));
    if (is_dry_run) {
        report_done(command, json_pack("{so}", "losses", json_of_texts(losses.items, losses.count)),
                    losses.count > 0 ? "Nothing was changed."
                                     : "The change loses nothing. Nothing was changed.");
        return false;
    }
    if (*code == 0 && losses.count > 0 && !is_accepted && !people_confirm(command, "Go on?")) {
        *code = 1;
    }
    return *code == 0;
}

static int show(struct command *command, const char *name)
{
    struct resource_configs configs;
    if (!admin_describe_configs(command->client, command->arena, ADMIN_BROKER,
                                (struct strings){&name, 1}, false, &configs) ||
        !client_check(command->client, configs.items->failure.code,
                      view_text(configs.items->failure.message))) {
        return people_error(command, "read the settings");
    }
    return report_print(
        command, people_setting_rows(command, configs.items, ADMIN_SOURCE_DEFAULT_BROKER),
        "No setting was changed at run time. Name a broker with --all for the others.");
}

int people_broker_config(struct command *command)
{
    const struct strings words = command->options->words;
    struct planned_change change = {ADMIN_BROKER, words.count > 0 ? words.items[0] : "",
                                    .deleted = options_values(command->options, "unset")};
    int32_t id;
    if (words.count > 0 && (!text_to_int32(change.name, &id) || id < 0)) {
        return command_usage_error(command, "Not a broker id: %s", change.name);
    }
    int code = people_read_settings(command, &change.set) ? people_begin(command, 0, 1, "") : 2;
    if (code != 0 || !options_has(command->options, "config|unset")) {
        return code != 0 ? code : show(command, change.name);
    }
    if (!people_accept_change(command, &change, &code)) {
        return code;
    }
    if (!admin_alter_config(command->client, command->arena, ADMIN_BROKER, change.name, change.set,
                            change.deleted)) {
        return people_error(command, "change the settings");
    }
    return report_done(command,
                       json_pack("{ss}", "altered", words.count > 0 ? change.name : "default"),
                       "Altered the settings.");
}
