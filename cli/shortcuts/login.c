/* `ottla login`: signs a person in at the company's provider, and saves a profile that refreshes
 * its token. */
#include "cli/shortcuts/people.h"

#include <poll.h>
#include <string.h>

#include "cli/command/profile_files.h"
#include "cli/shortcuts/browser_login.h"
#include "cli/shortcuts/report.h"
#include "client/admin/cluster.h"
#include "client/login.h"
#include "security/oauth/saved_login.h"

static const struct option_spec options[] = {
    {"bootstrap-server|b", "host:port,...", "The brokers."},
    {"issuer", "url", "The identity provider, as in sasl.oauthbearer.expected.issuer."},
    {"client-id", "id", "The provider's client for the command line."},
    {"client-secret", "text", "Its secret, if the provider gives even such a client one."},
    {"scopes", "text", "Separated by blanks; the default is 'openid profile offline_access'."},
    {"parameters", "name=value,...", "Further parameters of the sign-in, such as an audience."},
    {"token", "kind", "access, the default, or id: the token with which to log in."},
    {"browser", NULL, "Sign in with a browser on this machine, instead of a code on any device."},
    {"port", "number", "The port of http://127.0.0.1:PORT/callback; the default is a free one.",
     OPTION_INT32, "browser"},
    {"registry", "url", "The Schema Registry."},
    {"command-property|X", "key=value", "A client setting.", OPTION_REPEATS},
    {0},
};

static void set_default(struct arena *arena, struct props *settings, const char *key,
                        const char *value)
{
    if (props_take(settings, key) == NULL) {
        props_set(arena, settings, key, value);
    }
}

static const char *read_options(const struct command *command, const char *token_path,
                                struct props *settings)
{
    static const char *const keys[][2] = {{"issuer", SAVED_LOGIN_KEYS "issuer"},
                                          {"client-id", SAVED_LOGIN_KEYS "client.id"},
                                          {"client-secret", SAVED_LOGIN_KEYS "client.secret"},
                                          {"scopes", SAVED_LOGIN_KEYS "scopes"},
                                          {"parameters", SAVED_LOGIN_KEYS "parameters"},
                                          {"token", SAVED_LOGIN_KEYS "token"}};
    struct arena *arena = command->arena;
    struct buffer url = {0};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        if (options_has(command->options, keys[i][0])) {
            props_set(arena, settings, keys[i][1], options_value(command->options, keys[i][0]));
        }
    }
    for (const char *at = token_path; *at != '\0'; at++) {
        if (*at == '/') {
            buffer_append(&url, at, 1);
        } else {
            oauth_append_encoded(&url, (const char[]){*at, '\0'});
        }
    }
    props_set(arena, settings, "sasl.oauthbearer.token.endpoint.url",
              text_format(arena, "file:%s", text_of(arena, buffer_view(&url))));
    buffer_free(&url);
    props_set(arena, settings, "sasl.mechanism", "OAUTHBEARER");
    set_default(arena, settings, "security.protocol", "SASL_SSL");
    set_default(arena, settings, SAVED_LOGIN_KEYS "scopes", "openid profile offline_access");
    int64_t port = options_number(command->options, "port", 0);
    if (props_take(settings, keys[0][1]) == NULL || props_take(settings, keys[1][1]) == NULL) {
        return "The first login needs --issuer and --client-id.";
    }
    if (!text_starts_with(text_upper(arena, props_take(settings, "security.protocol")), "SASL_")) {
        return "A login needs security.protocol=SASL_SSL or SASL_PLAINTEXT.";
    }
    return port < 0 || port > UINT16_MAX ? "--port must be 0 to 65535." : NULL;
}

static json_t *device_login(const struct command *command, const struct oidc *oidc,
                            struct oidc_call *call)
{
    struct oidc_device device;
    json_t *tokens = NULL;
    if (!oidc_start_device(oidc, &device, call)) {
        security_fail(&call->failure, "%s. Try --browser", call->failure.text);
        return NULL;
    }
    command_error("Open %s and confirm the code %s",
                  text_printable(command->arena, view_text(device.url)),
                  text_printable(command->arena, view_text(device.user_code)));
    while (device.is_pending) {
        poll(NULL, 0, device.interval_ms);
        tokens = oidc_poll_device(oidc, &device, call);
    }
    oidc_device_free(&device);
    return tokens;
}

static bool sign_in(struct command *command, const char *token_path)
{
    struct login_settings settings;
    const char *error = login_settings_read(command->arena, &command->props, &settings);
    if (error != NULL) {
        return command_error("%s", error) == 0;
    }
    const atomic_bool never = false;
    struct oidc_call call = {&never};
    struct oidc *oidc = saved_login_open(&settings.settings, &call.failure);
    json_t *tokens = NULL;
    if (oidc != NULL && options_has(command->options, "browser")) {
        tokens = browser_login(oidc, (uint16_t)options_number(command->options, "port", 0), &call);
    } else if (oidc != NULL) {
        tokens = device_login(command, oidc, &call);
    }
    bool is_done = tokens != NULL && saved_login_store(token_path, tokens, &call.failure);
    if (!is_done) {
        command_error("Cannot sign in: %s.",
                      text_printable(command->arena, view_text(call.failure.text)));
    } else if (!json_is_string(json_object_get(tokens, "refresh_token"))) {
        command_error(
            "WARN The provider gave no refresh token, so this login ends with its token.");
    }
    json_decref(tokens);
    oidc_free(oidc);
    return is_done;
}

/* A new profile is saved first, so that its options need not be typed again after a failure. An
 * existing one changes only when the sign-in has succeeded. */
static int run(struct command *command)
{
    struct arena *arena = command->arena;
    struct props settings = {0};
    struct cluster_info cluster;
    if (!people_expect_words(command, 1, 1, "profile")) {
        return 2;
    }
    const char *name = command->options->words.items[0];
    const char *token_path = profile_token_path(arena, name);
    if (token_path == NULL || !profile_load_if_present(arena, name, &settings)) {
        return 1;
    }
    bool is_new = settings.count == 0;
    const char *error = people_edit_profile(command, &settings);
    error = error != NULL ? error : read_options(command, token_path, &settings);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    people_set_defaults(command);
    if (is_new && !profile_save(arena, name, settings)) {
        return 1;
    }
    EACH(setting, settings) {
        props_set(arena, &command->props, setting->key, setting->value);
    }
    props_resolve(arena, &command->props);
    profile_ignore_registry(&command->props);
    if (!sign_in(command, token_path) || !profile_save(arena, name, settings) ||
        !command_start_client(command, "ottla")) {
        return 1;
    }
    if (!admin_describe_cluster(command->client, arena, false, &cluster)) {
        return people_error(command, "log in to the brokers");
    }
    printf("Signed in. Give commands --profile %s, or run: ottla profile use %s\n", name, name);
    return 0;
}

int people_login_main(int count, char **words)
{
    static const struct command_spec spec = {
        .name = "ottla login",
        .description = "Signs in with a company login, and saves a profile that refreshes its "
                       "token.\nA later login needs only the profile's name.",
        .options = options,
        .run = run,
        .words = "<profile>",
        .help_succeeds = true,
        .usage_code = 2};
    return command_main(&spec, count, words);
}
