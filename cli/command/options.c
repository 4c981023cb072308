/* Table-driven option parsing and help texts. */
#include "cli/command/options.h"

#include <assert.h>
#include <string.h>

#include "base/nearest.h"

enum { HELP_COLUMN = 40, HELP_WIDTH = 100, MISSPELT_MIN_BYTES = 6 };

static const struct option_spec builtins[] = {
    {"help|h", NULL, "Print this text."},
    {"version", NULL, "Print the Kafka version that this tool is compatible with."},
    {0},
};

/* The length of the first name of a list "a|b|c", and the rest of the list (null at its end). */
static int first_length(const char *names)
{
    return (int)strcspn(names, "|");
}

static const char *next_name(const char *names)
{
    const char *bar = strchr(names, '|');
    return bar != NULL ? bar + 1 : NULL;
}

static bool lists(const char *names, const char *name, size_t length)
{
    for (; names != NULL; names = next_name(names)) {
        if ((size_t)first_length(names) == length && strncmp(names, name, length) == 0) {
            return true;
        }
    }
    return false;
}

static const struct option_spec *find_exact(const struct option_spec *specs, const char *name,
                                            size_t length)
{
    assert(specs != NULL);
    for (; specs->names != NULL; specs++) {
        if (lists(specs->names, name, length)) {
            return specs;
        }
    }
    return NULL;
}

static struct view nearest_name(const struct options *options, const char *name)
{
    struct nearest nearest = {view_text(name)};
    for (const struct option_spec *spec = options->specs; spec->names != NULL; spec++) {
        const char *names = (spec->flags & OPTION_HIDDEN) == 0 ? spec->names : NULL;
        for (; names != NULL; names = next_name(names)) {
            nearest_offer(&nearest, (struct view){(const uint8_t *)names, strcspn(names, "|")});
        }
    }
    nearest_offer(&nearest, VIEW_LITERAL("help"));
    return nearest.best;
}

static const char *describe_unknown(const struct options *options, const char *name)
{
    struct view nearest = nearest_name(options, name);
    const char *text = text_format(options->arena, "%s is not a recognized option", name);
    return nearest.data == NULL ? text
                                : text_format(options->arena, "%s\nDid you mean --%.*s ?", text,
                                              VIEW_PRINT(nearest));
}

/* Aliases and hidden options cannot be abbreviated, so that they make no abbreviation ambiguous. */
static const char *find_abbreviated(const struct options *options, const char *name,
                                    const struct option_spec **found)
{
    struct arena *arena = options->arena;
    struct strings candidates = {0};
    const struct option_spec *tables[] = {options->specs, builtins};
    for (size_t i = 0; i < 2 && name[0] != '\0' && strchr(name, '|') == NULL; i++) {
        for (const struct option_spec *spec = tables[i]; spec->names != NULL; spec++) {
            if ((spec->flags & (OPTION_HIDDEN | OPTION_EXACT)) == 0 &&
                text_starts_with(spec->names, name)) {
                strings_add(arena, &candidates,
                            text_format(arena, "--%.*s", first_length(spec->names), spec->names));
                *found = spec;
            }
        }
    }
    if (candidates.count > 1) {
        return text_format(arena, "%s is ambiguous: it could be %s", name,
                           strings_join(arena, candidates, ", "));
    }
    return candidates.count == 1 ? NULL : describe_unknown(options, name);
}

static const char *check_value(const struct options *options, const struct option_spec *spec,
                               const char *value)
{
    struct arena *arena = options->arena;
    const char *name = text_format(arena, "%.*s", first_length(spec->names), spec->names);
    if (value == NULL) {
        return spec->value_name == NULL || (spec->flags & OPTION_OPTIONAL_VALUE) != 0
                   ? NULL
                   : text_format(arena, "Option %s requires an argument", name);
    }
    if (spec->value_name == NULL) {
        return text_format(arena, "Option %s takes no argument", name);
    }
    int64_t max = (spec->flags & OPTION_INT32) != 0 ? INT32_MAX : INT64_MAX;
    int64_t number;
    if ((spec->flags & (OPTION_INT32 | OPTION_INT64)) != 0 &&
        !text_to_int64(value, -max - 1, max, &number)) {
        return text_format(arena, "Cannot parse argument '%s' of option %s: expected a number",
                           value, name);
    }
    if ((spec->flags & OPTION_REPEATS) == 0 && options_value(options, name) != NULL) {
        return text_format(arena, "Found multiple arguments for option %s, but only one is allowed",
                           name);
    }
    return NULL;
}

static const struct option_spec *find_known(const struct options *options, const char *name,
                                            size_t length)
{
    const struct option_spec *spec = find_exact(options->specs, name, length);
    return spec != NULL ? spec : find_exact(builtins, name, length);
}

/* Moves `*at` to the option's value if that is the next argument. */
static const char *take_option(struct options *options, const struct option_spec *spec,
                               const char *value, struct strings arguments, int32_t *at)
{
    if (value == NULL && spec->value_name != NULL && *at + 1 < arguments.count &&
        ((spec->flags & OPTION_OPTIONAL_VALUE) == 0 || arguments.items[*at + 1][0] != '-')) {
        value = arguments.items[++*at];
    }
    options->wants_help |= spec == &builtins[0];
    options->wants_version |= spec == &builtins[1];
    const char *error = check_value(options, spec, value);
    *ARRAY_PUSH(options->arena, options->given) = (struct given_option){spec, value};
    return error;
}

/* Short options, of which the last may have a value. A misspelt long name is not read so. */
static bool is_bundle(const struct options *options, const char *letters)
{
    if (strlen(letters) >= MISSPELT_MIN_BYTES && nearest_name(options, letters).data != NULL) {
        return false;
    }
    for (; *letters != '\0'; letters++) {
        const struct option_spec *spec = find_known(options, letters, 1);
        if (spec == NULL || spec->value_name != NULL) {
            return spec != NULL;
        }
    }
    return true;
}

static const char *take_bundle(struct options *options, struct strings arguments, int32_t *at)
{
    for (const char *letter = arguments.items[*at] + 1;; letter++) {
        const struct option_spec *spec = find_known(options, letter, 1);
        bool has_value = spec->value_name != NULL && letter[1] != '\0';
        const char *error =
            take_option(options, spec, has_value ? letter + 1 : NULL, arguments, at);
        if (error != NULL || has_value || letter[1] == '\0') {
            return error;
        }
    }
}

static const char *parse_option(struct options *options, struct strings arguments, int32_t *at)
{
    const char *word = arguments.items[*at];
    assert(word[0] == '-' && word[1] != '\0');
    const char *name = word + (word[1] == '-' ? 2 : 1);
    const char *value = NULL;
    if (!text_cut(options->arena, name, '=', &name, &value)) {
        value = NULL;
    }
    const struct option_spec *spec = find_known(options, name, strlen(name));
    const char *error = spec != NULL ? NULL : find_abbreviated(options, name, &spec);
    if (error != NULL) {
        return is_bundle(options, word + 1) ? take_bundle(options, arguments, at) : error;
    }
    assert(spec != NULL);
    return take_option(options, spec, value, arguments, at);
}

void options_add(struct options *options, const char *name, const char *value)
{
    const struct option_spec *spec = find_exact(options->specs, name, strlen(name));
    assert(spec != NULL);
    *ARRAY_PUSH(options->arena, options->given) = (struct given_option){spec, value};
}

const char *options_parse(struct arena *arena, const struct option_spec *specs,
                          struct strings arguments, struct options *options)
{
    *options = (struct options){.specs = specs, .arena = arena};
    bool has_ended = false;
    const char *error = NULL;
    for (int32_t at = 0; at < arguments.count && error == NULL; at++) {
        const char *word = arguments.items[at];
        if (has_ended || word[0] != '-' || word[1] == '\0') {
            strings_add(arena, &options->words, word);
        } else if (strcmp(word, "--") == 0) {
            has_ended = true;
        } else {
            error = parse_option(options, arguments, &at);
        }
    }
    return error;
}

static bool is_given(const struct options *options, const struct option_spec *spec)
{
    EACH(given, options->given) {
        if (given->spec == spec) {
            return true;
        }
    }
    return false;
}

const char *options_check_scopes(const struct options *options, const char *subcommand)
{
    struct arena *arena = options->arena;
    EACH(given, options->given) {
        const char *scopes = given->spec->only_with;
        bool is_allowed =
            scopes == NULL || (subcommand != NULL && lists(scopes, subcommand, strlen(subcommand)));
        struct strings names = {0};
        for (; !is_allowed && scopes != NULL; scopes = next_name(scopes)) {
            int length = first_length(scopes);
            const struct option_spec *scope = find_exact(options->specs, scopes, (size_t)length);
            is_allowed = is_given(options, scope);
            strings_add(arena, &names,
                        text_format(arena, "%s%.*s", scope != NULL ? "--" : "", length, scopes));
        }
        if (!is_allowed) {
            return text_format(arena, "Option --%.*s can only be used with %s",
                               first_length(given->spec->names), given->spec->names,
                               strings_join(arena, names, " or "));
        }
    }
    return NULL;
}

bool options_define(const struct options *options, const char *name)
{
    return find_exact(options->specs, name, strlen(name)) != NULL;
}

bool options_is(const struct given_option *given, const char *name)
{
    return lists(given->spec->names, name, strlen(name));
}

int options_count(const struct options *options, const char *names)
{
    int count = 0;
    for (; names != NULL; names = next_name(names)) {
        const struct option_spec *spec =
            find_exact(options->specs, names, (size_t)first_length(names));
        assert(spec != NULL);
        count += is_given(options, spec);
    }
    return count;
}

bool options_has(const struct options *options, const char *name)
{
    return options_count(options, name) > 0;
}

struct strings options_values(const struct options *options, const char *name)
{
    assert(options_define(options, name));
    struct strings values = {0};
    EACH(given, options->given) {
        if (given->value != NULL && options_is(given, name)) {
            strings_add(options->arena, &values, given->value);
        }
    }
    return values;
}

const char *options_value(const struct options *options, const char *name)
{
    struct strings values = options_values(options, name);
    return values.count > 0 ? values.items[values.count - 1] : NULL;
}

int64_t options_number(const struct options *options, const char *name, int64_t otherwise)
{
    const char *value = options_value(options, name);
    bool is_number = value == NULL || text_to_int64(value, INT64_MIN, INT64_MAX, &otherwise);
    assert(is_number);
    return otherwise;
}

void options_print_row(FILE *out, const char *label, const char *description)
{
    int column = fprintf(out, "  %s", label);
    while (*description != '\0') {
        int length = (int)strcspn(description, " ");
        if (column >= HELP_COLUMN - 1 && (label != NULL || column + 1 + length > HELP_WIDTH)) {
            fputc('\n', out);
            column = 0;
        }
        label = NULL;
        int gap = column < HELP_COLUMN ? HELP_COLUMN - column : 1;
        fprintf(out, "%*s%.*s", gap, "", length, description);
        column += gap + length;
        description += length + (description[length] == ' ');
    }
    fputc('\n', out);
}

static void print_option(struct arena *arena, const struct option_spec *spec, FILE *out)
{
    assert(spec->help != NULL);
    struct strings names = text_split(arena, spec->names, '|');
    EACH(name, names) {
        *name = text_format(arena, "%s%s", (*name)[1] == '\0' ? "-" : "--", *name);
    }
    const char *label = strings_join(arena, names, ", ");
    if (spec->value_name != NULL) {
        bool is_optional = (spec->flags & OPTION_OPTIONAL_VALUE) != 0;
        label = text_format(arena, is_optional ? "%s [%s]" : "%s <%s>", label, spec->value_name);
    }
    const char *scopes =
        spec->only_with == NULL
            ? ""
            : text_format(arena, " [%s]",
                          strings_join(arena, text_split(arena, spec->only_with, '|'), ", "));
    options_print_row(out, label,
                      text_format(arena, "%s%s%s", spec->help,
                                  (spec->flags & OPTION_REPEATS) != 0 ? " Repeatable." : "",
                                  scopes));
}

void options_print_help(struct arena *arena, const struct option_spec *specs, FILE *out)
{
    const struct option_spec *tables[] = {specs, builtins};
    for (size_t i = 0; i < 2; i++) {
        for (const struct option_spec *spec = tables[i]; spec->names != NULL; spec++) {
            if ((spec->flags & OPTION_HIDDEN) == 0) {
                print_option(arena, spec, out);
            }
        }
    }
}
