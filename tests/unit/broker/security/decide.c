/* Ottla's side of tests/cluster/test_java_decisions.py, which describes the input. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/properties.h"
#include "broker/config/syntax/variable_text.h"
#include "broker/security/principal_rules.h"
#include "security/jaas.h"
#include "security/kerberos/rules.h"
#include "security/plain.h"

enum { MAX_FIELDS = 4 };

static struct arena arena;
static struct security_failure failure;

static const char *copy(struct view text)
{
    return (const char *)arena_copy(&arena, text).data;
}

static const char *map_subject(struct view text, struct view subject)
{
    struct principal_rules *rules = principal_rules_new(text, &failure);
    struct buffer name = {0};
    const char *result = "!invalid";
    if (rules != NULL) {
        result = principal_rules_apply(rules, subject, &name) ? copy(buffer_view(&name)) : "!no";
    }
    buffer_free(&name);
    principal_rules_free(rules);
    return result;
}

static const char *map_principal(struct view text, struct view principal)
{
    struct kerberos_rules *rules = kerberos_rules_new(text, "A.COM", &failure);
    char *user = rules != NULL ? kerberos_rules_apply(rules, principal) : NULL;
    const char *result = user != NULL ? copy(view_text(user)) : "!no";
    result = rules != NULL ? result : "!invalid";
    free(user);
    kerberos_rules_free(rules);
    return result;
}

static struct variable_text read_variable(const char *key, struct view value)
{
    struct variable_text text;
    enum status status = variable_text_read(view_text(key), value, &arena, &text);
    assert(status == STATUS_OK);
    return text;
}

static const char *read_property(struct view text, struct view wanted)
{
    struct properties_reader reader;
    struct view key;
    struct view value;
    const char *found = "!no";
    enum status status;
    properties_init(&reader, text);
    while ((status = properties_next(&reader, &arena, &key, &value)) == STATUS_OK) {
        found = view_equal(key, wanted) ? copy(value) : found;
    }
    return status == STATUS_NOT_FOUND ? found : "!invalid";
}

static const char *log_in(const struct sasl_settings *settings, struct view user,
                          struct view password)
{
    struct sasl_provider *server = plain_server_open(settings, &failure);
    struct sasl_exchange *exchange = server->begin(server, NULL);
    struct buffer output = {0};
    struct view message =
        arena_format(&arena, "%c%.*s%c%.*s", 0, VIEW_PRINT(user), 0, VIEW_PRINT(password));
    bool is_done = exchange->step(exchange, message, &output) == SASL_DONE;
    sasl_exchange_free(exchange);
    sasl_provider_free(server);
    return is_done ? "yes" : "!no";
}

/* Without a user, the result is the client's credentials. */
static const char *use_jaas(bool is_file, const struct view *fields)
{
    static const struct java_property property = {"secret", "from-property"};
    const struct jaas_entry *modules;
    if (!(is_file ? jaas_parse_file : jaas_parse_value)(fields[0], &arena, &modules, &failure)) {
        return "!invalid";
    }
    modules = is_file ? jaas_section(modules, "KafkaServer", &property, &arena) : modules;
    const struct sasl_settings settings = {NULL, jaas_find(modules, SASL_PLAIN), "", modules};
    const char *name;
    const char *password;
    if (modules == NULL) {
        return "!invalid";
    }
    if (fields[1].length > 0) {
        return log_in(&settings, fields[1], fields[2]);
    }
    return jaas_user(&settings, "", &name, &password, &failure)
               ? copy(arena_format(&arena, "%s:%s", name, password))
               : "!no";
}

static const char *decide(struct view kind, const struct view *fields)
{
    if (view_is(kind, "tls")) {
        return map_subject(fields[0], fields[1]);
    }
    if (view_is(kind, "tls-variable")) {
        struct variable_text text = read_variable("ssl.principal.mapping.rules", fields[0]);
        return map_subject(text.value, fields[1]);
    }
    if (view_is(kind, "kerberos")) {
        return map_principal(fields[0], fields[1]);
    }
    if (view_is(kind, "kerberos-variable")) {
        return map_principal(read_variable("principal.to.local.rules", fields[0]).value, fields[1]);
    }
    if (view_is(kind, "variable")) {
        return copy(read_variable("listeners", fields[0]).value);
    }
    if (view_is(kind, "properties")) {
        return read_property(fields[0], fields[1]);
    }
    return use_jaas(view_is(kind, "jaas-file"), fields);
}

int main(void)
{
    char *line = NULL;
    size_t size = 0;
    while (getline(&line, &size, stdin) > 0) {
        struct view fields[MAX_FIELDS];
        char *rest = line;
        arena_init(&arena, SIZE_MAX / 2);
        for (size_t i = 0; i < MAX_FIELDS; i++) {
            const char *hex = rest != NULL ? strsep(&rest, " \n") : "";
            uint8_t *bytes = arena_take(&arena, strlen(hex) / 2 + 1, 1);
            fields[i] = (struct view){bytes, strlen(hex) / 2};
            for (; *hex != '\0'; hex += 2) {
                *bytes++ = (uint8_t)strtol((const char[]){hex[0], hex[1], '\0'}, NULL, 16);
            }
        }
        for (const char *at = decide(fields[0], fields + 1); *at != '\0'; at++) {
            printf("%02x", (uint8_t)*at);
        }
        putchar('\n');
        arena_free(&arena);
    }
    free(line);
    return 0;
}
