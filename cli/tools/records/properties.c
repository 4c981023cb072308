/* Precedence follows Kafka's tools. */
#include "cli/tools/records/properties.h"

#include <assert.h>

bool properties_from_options(const struct command *command, const char *file_option,
                             const char *pair_option, struct props *props)
{
    const char *path = options_value(command->options, file_option);
    const char *error = path != NULL ? props_load(command->arena, path, props) : NULL;
    if (error != NULL) {
        command_error("%s", error);
        return false;
    }
    props_set_pairs(command->arena, props, options_values(command->options, pair_option));
    return true;
}

bool properties_of_client(struct command *command, const struct option_property *table)
{
    assert(command->props.count == 0);
    for (const struct option_property *row = table; row->key != NULL; row++) {
        if (row->otherwise != NULL) {
            props_set(command->arena, &command->props, row->key, row->otherwise);
        }
    }
    if (!properties_from_options(command, "command-config", "command-property", &command->props)) {
        return false;
    }
    for (const struct option_property *row = table; row->key != NULL; row++) {
        const char *value = row->option ? options_value(command->options, row->option) : NULL;
        if (value != NULL) {
            props_set(command->arena, &command->props, row->key, value);
        }
    }
    return true;
}
