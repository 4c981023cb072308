/* Flags and variables as the client's properties. */
#include "cli/redpanda/rpk_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/command/command.h"
#include "cli/redpanda/start.h"
#include "cli/redpanda/start_flags.h"
#include "cli/shortcuts/report.h"

enum { COLUMNS_MAX = 9, MIN_WIDTH = 6, PADDING = 2 };

bool rpk_is_named(const char *name, const char *names)
{
    size_t length = strlen(name);
    for (const char *at = names; at != NULL;
         at = strchr(at, '|') != NULL ? strchr(at, '|') + 1 : NULL) {
        if (strncmp(at, name, length) == 0 && (at[length] == '|' || at[length] == '\0')) {
            return true;
        }
    }
    return false;
}

static bool takes_value(const char *name, const char *valued)
{
    return rpk_is_named(name, valued) ||
           rpk_is_named(name, "X|brokers|api-urls|user|password|pass|sasl-mechanism|tls-truststore|"
                              "tls-cert|tls-key|config|profile");
}

const char *rpk_parse(struct strings arguments, const char *valued, struct rpk_call *call)
{
    struct arena *arena = call->arena;
    for (int32_t i = 0; i < arguments.count; i++) {
        const char *word = arguments.items[i];
        if (word[0] != '-' || word[1] == '\0') {
            strings_add(arena, &call->words, word);
            continue;
        }
        struct prop flag = {word + strspn(word, "-"), NULL};
        const char *letter = text_format(arena, "%c", word[1]);
        if (word[1] != '-' && word[2] != '\0' && takes_value(letter, valued)) {
            flag = (struct prop){letter, word + 2 + (word[2] == '=')};
        } else if (!text_cut(arena, flag.key, '=', &flag.key, &flag.value)) {
            bool has_value = takes_value(flag.key, valued);
            if (has_value && i + 1 == arguments.count) {
                return text_format(arena, "flag needs an argument: %s", word);
            }
            flag.value = has_value ? arguments.items[++i] : "true";
        }
        if (strcmp(flag.key, "X") == 0 &&
            !text_cut(arena, flag.value, '=', &flag.key, &flag.value)) {
            return "-X expects KEY=VALUE";
        }
        *ARRAY_PUSH(arena, call->flags) = flag;
    }
    return NULL;
}

struct strings rpk_values(struct rpk_call *call, const char *names)
{
    struct strings values = {0};
    EACH(flag, call->flags) {
        if (rpk_is_named(flag->key, names)) {
            strings_add(call->arena, &values, flag->value);
            flag->is_used = true;
        }
    }
    return values;
}

const char *rpk_value(struct rpk_call *call, const char *names, const char *otherwise)
{
    struct strings values = rpk_values(call, names);
    return values.count > 0 ? values.items[values.count - 1] : otherwise;
}

struct strings rpk_list(struct rpk_call *call, const char *names)
{
    struct strings values = rpk_values(call, names);
    return values.count > 0 ? text_split(call->arena, strings_join(call->arena, values, ","), ',')
                            : values;
}

bool rpk_switch(struct rpk_call *call, const char *names)
{
    return strcmp(rpk_value(call, names, "false"), "false") != 0;
}

static const char *setting(struct rpk_call *call, const char *names, const char *variable,
                           const char *old_variable)
{
    const char *value = getenv(variable) != NULL ? getenv(variable) : getenv(old_variable);
    value = rpk_value(call, names, value);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

static const char *with_ports(struct arena *arena, const char *list)
{
    struct strings items = text_split(arena, list, ',');
    EACH(item, items) {
        struct redpanda_address address = redpanda_address_split(arena, *item);
        *item = text_format(arena, "%s:%s", address.host,
                            address.port[0] != '\0' ? address.port : "9092");
    }
    return strings_join(arena, items, ",");
}

static bool take_login(struct rpk_call *call)
{
    struct arena *arena = call->arena;
    const char *user = setting(call, "user", "RPK_USER", "REDPANDA_SASL_USERNAME");
    const char *password = setting(call, "pass|password", "RPK_PASS", "REDPANDA_SASL_PASSWORD");
    const char *mechanism = setting(call, "sasl.mechanism|sasl-mechanism", "RPK_SASL_MECHANISM",
                                    "REDPANDA_SASL_MECHANISM");
    if (user == NULL) {
        return false;
    }
    call->login = text_format(arena, "%s:%s", user, password != NULL ? password : "");
    props_set(arena, &call->settings, "sasl.mechanism",
              mechanism != NULL ? text_upper(arena, mechanism) : "SCRAM-SHA-256");
    props_set(arena, &call->settings, "sasl.jaas.config",
              text_format(arena,
                          "org.apache.kafka.common.security.scram.ScramLoginModule required "
                          "username=\"%s\" password=\"%s\";",
                          text_escape(arena, user, "\""),
                          text_escape(arena, password != NULL ? password : "", "\"")));
    return true;
}

static const char *take_tls(struct rpk_call *call, bool *has_tls)
{
    static const char *const files[][4] = {
        {"tls.ca|tls-truststore", "RPK_TLS_CA", "REDPANDA_TLS_TRUSTSTORE",
         "ssl.truststore.certificates"},
        {"tls.cert|tls-cert", "RPK_TLS_CERT", "REDPANDA_TLS_CERT",
         "ssl.keystore.certificate.chain"},
        {"tls.key|tls-key", "RPK_TLS_KEY", "REDPANDA_TLS_KEY", "ssl.keystore.key"}};
    const char *enabled =
        setting(call, "tls.enabled|tls-enabled", "RPK_TLS_ENABLED", "REDPANDA_TLS_ENABLED");
    *has_tls = enabled != NULL && strcmp(enabled, "false") != 0;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        const char *path = setting(call, files[i][0], files[i][1], files[i][2]);
        const char *text = NULL;
        const char *error = path != NULL ? props_read_text(call->arena, path, &text) : NULL;
        if (error != NULL) {
            return error;
        }
        if (text != NULL) {
            props_set(call->arena, &call->settings, files[i][3], text);
            *has_tls = true;
        }
    }
    return NULL;
}

const char *rpk_brokers(struct rpk_call *call)
{
    return setting(call, "brokers", "RPK_BROKERS", "REDPANDA_BROKERS");
}

void rpk_note_needless(const char *property)
{
    fprintf(stderr, "Note: %s has no effect, because Ottla does not need it.\n", property);
}

bool rpk_prepare(struct rpk_call *call)
{
    struct arena *arena = call->arena;
    bool has_tls = false;
    const struct redpanda_local local = redpanda_local_node(arena);
    const char *brokers = rpk_brokers(call);
    bool has_login = take_login(call);
    const char *error = take_tls(call, &has_tls);
    call->has_brokers =
        has_login || has_tls || (local.server != NULL ? local.is_open : brokers != NULL);
    if (brokers == NULL) {
        brokers = local.server != NULL ? local.server : "127.0.0.1";
    }
    props_set(arena, &call->settings, "bootstrap.servers", with_ports(arena, brokers));
    props_set(arena, &call->settings, "security.protocol",
              has_login ? (has_tls ? "SASL_SSL" : "SASL_PLAINTEXT")
                        : (has_tls ? "SSL" : "PLAINTEXT"));
    rpk_values(call, "v|verbose|api-urls|admin.hosts|registry.hosts|no-confirm");
    EACH(flag, call->flags) {
        if (!flag->is_used && error == NULL) {
            error = text_format(arena, "the flag %s is not supported by Ottla's rpk", flag->key);
        }
    }
    return error == NULL || command_error("%s", error) == 0;
}

bool rpk_connect(struct rpk_call *call)
{
    struct client_config config;
    if (!rpk_prepare(call)) {
        return false;
    }
    props_set(call->arena, &call->settings, "default.api.timeout.ms", "15000");
    const char *error = client_config_read(call->arena, &call->settings, "rpk", &config);
    call->client = error == NULL ? client_new(&config) : NULL;
    return error == NULL || command_error("%s", error) == 0;
}

bool rpk_expect_words(const struct rpk_call *call, bool takes_many)
{
    if (call->words.count == 1 || (takes_many && call->words.count > 1)) {
        return true;
    }
    command_error("%s 1 arg(s), received %d", takes_many ? "requires at least" : "accepts",
                  call->words.count);
    return false;
}

bool rpk_confirm(struct rpk_call *call, const char *question)
{
    char answer[8] = "";
    if (rpk_switch(call, "no-confirm")) {
        return true;
    }
    printf("%s (y/N) ", question);
    fflush(stdout);
    if (fgets(answer, sizeof answer, stdin) != NULL && (*answer == 'y' || *answer == 'Y')) {
        return true;
    }
    command_error("Nothing was changed. --no-confirm skips the question.");
    return false;
}

void rpk_add_cells(struct rpk_call *call, struct strings *cells, const char *const *row)
{
    for (; *row != NULL; row++) {
        strings_add(call->arena, cells, text_printable(call->arena, view_text(*row)));
    }
}

int rpk_fail(struct rpk_call *call, const char *action)
{
    return command_error("unable to %s: %s", action, client_failure(call->client).message);
}

void rpk_print_table(struct strings cells, int columns)
{
    int widths[COLUMNS_MAX] = {0};
    for (int32_t i = 0; i < cells.count && columns <= COLUMNS_MAX; i++) {
        int width = text_width(cells.items[i]) + PADDING;
        width = width > MIN_WIDTH ? width : MIN_WIDTH;
        widths[i % columns] = width > widths[i % columns] ? width : widths[i % columns];
    }
    for (int32_t i = 0; i < cells.count && columns <= COLUMNS_MAX; i++) {
        bool is_last = i % columns == columns - 1;
        printf("%s%*s%s", cells.items[i],
               is_last ? 0 : widths[i % columns] - text_width(cells.items[i]), "",
               is_last ? "\n" : "");
    }
}
