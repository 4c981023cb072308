/* `ottla profile`. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "cli/command/profile_files.h"
#include "cli/shortcuts/report.h"

static const struct option_spec options[] = {
    {"bootstrap-server|b", "host:port,...", "The brokers.", 0, "set"},
    {"user|u", "name",
     "Log in as this user; the password comes from the terminal or stdin. Unless they are set, "
     "security.protocol becomes SASL_SSL and sasl.mechanism SCRAM-SHA-512.",
     0, "set"},
    {"registry", "url", "The Schema Registry.", 0, "set"},
    {"command-config", "file", "Copy the client settings of this file.", 0, "set"},
    {"command-property|X", "key=value", "A client setting.", OPTION_REPEATS, "set"},
    {"unset", "key", "Remove a setting.", OPTION_REPEATS, "set"},
    {"none", NULL, "Use no profile.", 0, "use"},
    OPTION_JSON,
    {0},
};

static int list(struct command *command)
{
    if (!people_expect_words(command, 0, 0, "profile")) {
        return 2;
    }
    struct strings names;
    if (!profile_names(command->arena, &names)) {
        return 1;
    }
    const char *current = profile_current(command->arena);
    json_t *rows = json_array();
    int code = 0;
    EACH(name, names) {
        struct props settings = {0};
        code = profile_load(command->arena, *name, &settings) ? code : 1;
        const char *protocol = props_take(&settings, "security.protocol");
        json_array_append_new(
            rows, json_pack("{sssososb}", "profile", *name, "brokers",
                            json_of_string(props_take(&settings, "bootstrap.servers")), "protocol",
                            json_of_string(protocol != NULL ? protocol : "PLAINTEXT"), "in_use",
                            strcmp(*name, current) == 0));
    }
    report_print(command, rows,
                 "No profiles. Create one with: ottla profile set NAME -b HOST:PORT");
    return code;
}

static bool is_secret(const struct prop *setting)
{
    static const char *const words[] = {"password",     "passphrase", "secret",    "jaas",
                                        "keystore.key", "user.info",  "auth.token"};
    bool has_word = false;
    EACH_OF(word, words + 0, (int)(sizeof words / sizeof *words)) {
        has_word |= strstr(setting->key, *word) != NULL;
    }
    return has_word ||
           (strstr(setting->value, "://") != NULL && strchr(setting->value, '@') != NULL);
}

static int show(struct command *command)
{
    struct props settings = {0};
    if (!people_expect_words(command, 1, 1, "profile")) {
        return 2;
    }
    if (!profile_load(command->arena, command->options->words.items[0], &settings)) {
        return 1;
    }
    json_t *rows = json_array();
    EACH(setting, settings) {
        json_array_append_new(
            rows, json_pack("{soso}", "setting", json_of_string(setting->key), "value",
                            json_of_string(is_secret(setting) ? "(hidden)" : setting->value)));
    }
    return report_print(command, rows, "The profile is empty.");
}

static const char *value_or_set(struct arena *arena, struct props *settings, const char *key,
                                const char *otherwise)
{
    const char *value = props_take(settings, key);
    if (value == NULL) {
        props_set(arena, settings, key, otherwise);
    }
    return value != NULL ? value : otherwise;
}

static bool add_login(const struct command *command, const char *user, struct props *settings)
{
    struct arena *arena = command->arena;
    const char *protocol = value_or_set(arena, settings, "security.protocol", "SASL_SSL");
    const char *mechanism = value_or_set(arena, settings, "sasl.mechanism", "SCRAM-SHA-512");
    bool is_plain = strcmp(mechanism, "PLAIN") == 0;
    assert(user != NULL);
    if (!text_starts_with(text_upper(arena, protocol), "SASL_") ||
        (!is_plain && !text_starts_with(mechanism, "SCRAM-"))) {
        return command_error("--user needs a SASL protocol with PLAIN or SCRAM, not %s with %s.",
                             protocol, mechanism) == 0;
    }
    const char *password = people_read_password(command, false);
    if (password != NULL) {
        props_set(arena, settings, "sasl.jaas.config",
                  text_format(arena,
                              "org.apache.kafka.common.security.%sLoginModule required "
                              "username=\"%s\" password=\"%s\";",
                              is_plain ? "plain.Plain" : "scram.Scram",
                              text_escape(arena, user, "\""), text_escape(arena, password, "\"")));
    }
    return password != NULL;
}

/* Paths become absolute, because a profile is used from any directory. */
static const char *apply_options(const struct command *command, struct props *settings)
{
    const struct options *given = command->options;
    struct arena *arena = command->arena;
    struct strings pairs = options_values(given, "command-property");
    struct strings removed =
        options_define(given, "unset") ? options_values(given, "unset") : (struct strings){0};
    char here[PATH_MAX];
    EACH(pair, pairs) {
        if (strchr(*pair, '=') == NULL) {
            return text_format(arena, "-X takes key=value, not '%s'.", *pair);
        }
    }
    props_set_pairs(arena, settings, pairs);
    if (options_has(given, "bootstrap-server")) {
        props_set(arena, settings, "bootstrap.servers", options_value(given, "bootstrap-server"));
    }
    if (options_has(given, "registry")) {
        props_set(arena, settings, "schema.registry.url", options_value(given, "registry"));
    }
    EACH(key, removed) {
        if (props_take(settings, *key) == NULL) {
            return text_format(arena, "The profile does not set %s.", *key);
        }
    }
    EACH(setting, *settings) {
        assert(setting->value != NULL);
        if (strings_contain(removed, setting->key)) {
            setting->value = NULL;
        } else if (strstr(setting->key, ".location") != NULL &&
                   strchr("/$", setting->value[0]) == NULL && getcwd(here, sizeof here) != NULL) {
            setting->value = text_format(arena, "%s/%s", here, setting->value);
        }
    }
    return NULL;
}

static const char *check_brokers(struct arena *arena, const char *servers)
{
    struct strings entries = text_split(arena, servers != NULL ? servers : "", ',');
    struct address address;
    EACH(entry, entries) {
        if (!client_parse_address(arena, *entry, &address)) {
            return text_format(arena, "'%s' is not HOST:PORT.", *entry);
        }
    }
    return entries.count > 0 ? NULL : "A profile needs brokers: -b HOST:PORT";
}

const char *people_edit_profile(const struct command *command, struct props *settings)
{
    const char *error = apply_options(command, settings);
    return error != NULL ? error
                         : check_brokers(command->arena, props_take(settings, "bootstrap.servers"));
}

static int done(const struct command *command, const char *member, const char *verb,
                const char *name)
{
    return report_done(command, json_pack("{so}", member, json_of_string(name)),
                       name != NULL ? text_format(command->arena, "%s profile %s.", verb, name)
                                    : "No profile is in use.");
}

static int set(struct command *command)
{
    struct arena *arena = command->arena;
    struct props settings = {0};
    if (!people_expect_words(command, 1, 1, "profile")) {
        return 2;
    }
    const char *name = command->options->words.items[0];
    const char *file = options_value(command->options, "command-config");
    const char *user = options_value(command->options, "user");
    if (!profile_load_if_present(arena, name, &settings)) {
        return 1;
    }
    const char *error = file != NULL ? props_load(arena, file, &settings) : NULL;
    if (error != NULL) {
        return command_error("%s", error);
    }
    error = people_edit_profile(command, &settings);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    return (user == NULL || add_login(command, user, &settings)) &&
                   profile_save(arena, name, settings)
               ? done(command, "saved", "Saved", name)
               : 1;
}

static int use(struct command *command)
{
    int count = options_has(command->options, "none") ? 0 : 1;
    if (!people_expect_words(command, count, count, "profile")) {
        return 2;
    }
    const char *name = count > 0 ? command->options->words.items[0] : NULL;
    return profile_use(command->arena, name) ? done(command, "in_use", "Using", name) : 1;
}

static int delete_profile(struct command *command)
{
    if (!people_expect_words(command, 1, 1, "profile")) {
        return 2;
    }
    const char *name = command->options->words.items[0];
    return profile_delete(command->arena, name) ? done(command, "deleted", "Deleted", name) : 1;
}

int people_profile_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"list", "List the profiles.", list},
        {"show", "Show a profile's settings, without its secrets.", show},
        {"set", "Create a profile, or change it.", set},
        {"use", "Use a profile for commands that name no brokers.", use},
        {"delete", "Delete a profile.", delete_profile},
        {0},
    };
    static const struct command_spec spec = {
        "ottla profile",
        "Manages named connections, in ~/.config/ottla/profiles.",
        options,
        NULL,
        subcommands,
        "[profile]",
        true,
        2,
        .takes_no_profile = true};
    return command_main(&spec, count, words);
}
