/* Precedence follows Kafka's tools. */
#include "cli/tools/records/properties.h"

#include <string.h>

#include "cli/tools/records/schema_properties.h"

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
    props_resolve(command->arena, &command->props);
    return true;
}

const char *properties_imply(struct command *command, const char *option, const char *key,
                             const char *value)
{
    const char *other = props_take(&command->props, key);
    if (other != NULL && strcmp(other, value) != 0) {
        return text_format(command->arena, "--%s and %s=%s do not match; remove one of them.",
                           option, key, other);
    }
    props_set(command->arena, &command->props, key, value);
    return NULL;
}

static const char *take_id_properties(struct arena *arena, struct props *props,
                                      const char *null_literal, struct typed_records *typed)
{
    bool prints_ids = false;
    const char *error = props_take_bool(arena, props, "print.schema.ids", &prints_ids);
    if (prints_ids && null_literal != NULL) {
        const char *separator = props_take(props, "schema.id.separator");
        typed->id_separator = separator != NULL ? separator : "\t";
        typed->null_text =
            text_format(arena, "%s%s%s", null_literal, typed->id_separator, null_literal);
    }
    return error;
}

bool properties_of_formatter(struct command *command, struct formatter *formatter,
                             struct typed_records *typed)
{
    static const struct option_property shortcuts[] = {
        {"key-deserializer", "key.deserializer"}, {"value-deserializer", "value.deserializer"}};
    struct props props = {0};
    EACH_OF(shortcut, shortcuts, 2) {
        const char *class_name = options_value(command->options, shortcut->option);
        if (class_name != NULL && class_name[0] != '\0') {
            props_set(command->arena, &props, shortcut->key, class_name);
        }
    }
    if (!properties_from_options(command, "formatter-config", "formatter-property", &props)) {
        return false;
    }
    const char *error = formatter_configure(
        command->arena, options_value(command->options, "formatter"), &props, formatter);
    if (error == NULL && typed != NULL) {
        error = take_id_properties(command->arena, &props, formatter->null_literal, typed);
    }
    if (error != NULL) {
        command_error("%s", error);
        return false;
    }
    if (typed != NULL) {
        typed->registry = remote_configure(command->arena, &props, NULL, SCHEMA_TOOLS_DEFAULT_URL);
        typed->is_avro_json = true;
        typed->requires_id = true;
        for (int i = 0; i < 2; i++) {
            typed->decodes[i] =
                formatter->prints[COLUMN_KEY + i] && props_take(&props, shortcuts[i].key) == NULL;
        }
    }
    props_warn_unused(command->arena, &props);
    return true;
}
