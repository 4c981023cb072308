/* kafka-delegation-tokens: creates, renews, expires and describes delegation tokens (KIP-48). */
#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "base/base64.h"
#include "cli/command/command.h"
#include "cli/tools/tools.h"
#include "messages/create_delegation_token.h"
#include "messages/describe_delegation_token.h"
#include "messages/expire_delegation_token.h"
#include "messages/renew_delegation_token.h"

#define ROW "\n%-15s %-30s %-15s %-15s %-25s %-15s %-15s %-15s\n"
#define PRINCIPAL_OF(arena, type, name) \
    text_format(arena, "%s:%s", text_of(arena, type), text_of(arena, name))

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_COMMAND_CONFIG,
    {"create", NULL, "Create a token."},
    {"renew", NULL, "Extend a token's life."},
    {"expire", NULL, "Shorten or end a token's life."},
    {"describe", NULL, "List the tokens that you own, may renew or may describe."},
    {"owner-principal", "principal", "The owner, as User:NAME; by default you.", OPTION_REPEATS,
     "create|describe"},
    {"renewer-principal", "principal", "A principal that may renew the token.", OPTION_REPEATS,
     "create"},
    {"max-life-time-period", "ms", "The longest life; -1 for delegation.token.max.lifetime.ms.",
     OPTION_INT64, "create"},
    {"renew-time-period", "ms", "The life from now; -1 for delegation.token.expiry.time.ms.",
     OPTION_INT64, "renew"},
    {"expiry-time-period", "ms", "The life from now; -1 ends it at once.", OPTION_INT64, "expire"},
    {"hmac", "base64", "The token's HMAC.", 0, "renew|expire"},
    {0},
};

/* In the local time zone, as Kafka's tool prints it. */
static const char *time_text(struct arena *arena, int64_t time_ms)
{
    const time_t seconds = (time_t)(time_ms / 1000);
    struct tm parts;
    char text[64];
    bool is_valid = localtime_r(&seconds, &parts) != NULL &&
                    strftime(text, sizeof text, "%Y-%m-%dT%H:%M", &parts) > 0;
    return is_valid ? text_format(arena, "%s", text) : text_number(arena, time_ms);
}

static void print_titles(void)
{
    printf(ROW, "TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE",
           "MAXDATE");
}

static const char *list_text(struct arena *arena, struct strings items)
{
    return text_format(arena, "[%s]", strings_join(arena, items, ", "));
}

static void
print_token(struct arena *arena,
            const struct describe_delegation_token_response_described_delegation_token *token,
            struct strings renewers)
{
    struct buffer hmac = {0};
    base64_encode(token->hmac, &hmac);
    printf(ROW, text_of(arena, token->token_id), text_of(arena, buffer_view(&hmac)),
           PRINCIPAL_OF(arena, token->principal_type, token->principal_name),
           PRINCIPAL_OF(arena, token->token_requester_principal_type,
                        token->token_requester_principal_name),
           list_text(arena, renewers), time_text(arena, token->issue_timestamp),
           time_text(arena, token->expiry_timestamp), time_text(arena, token->max_timestamp));
    buffer_free(&hmac);
}

static void split_principal(const char *principal, struct view *type, struct view *name)
{
    const char *colon = strchr(principal, ':');
    assert(colon != NULL);
    *type = view_slice(view_text(principal), 0, (size_t)(colon - principal));
    *name = view_text(colon + 1);
}

static bool create(struct command *command, struct strings owners, struct strings renewers)
{
    struct arena *arena = command->arena;
    struct create_delegation_token_request request = {
        .max_lifetime_ms = options_number(command->options, "max-life-time-period", -1)};
    struct create_delegation_token_response made;
    printf("Calling create token operation with renewers :%s , max-life-time-period :%" PRId64 "\n",
           list_text(arena, renewers), request.max_lifetime_ms);
    if (owners.count > 0) {
        split_principal(owners.items[0], &request.owner_principal_type,
                        &request.owner_principal_name);
    }
    EACH(renewer, renewers) {
        struct create_delegation_token_request_creatable_renewers *item =
            ARRAY_PUSH_TO(arena, request.renewers, request.renewers_count);
        split_principal(*renewer, &item->principal_type, &item->principal_name);
    }
    if (!client_request(command->client, TO_CONTROLLER, API_CREATE_DELEGATION_TOKEN, &request,
                        arena, &made) ||
        !client_check(command->client, made.error_code, VIEW_NULL)) {
        return false;
    }
    const struct describe_delegation_token_response_described_delegation_token token = {
        made.principal_type,
        made.principal_name,
        made.token_requester_principal_type,
        made.token_requester_principal_name,
        made.issue_timestamp_ms,
        made.expiry_timestamp_ms,
        made.max_timestamp_ms,
        made.token_id,
        made.hmac};
    printf("Created delegation token with tokenId : %s\n", text_of(arena, made.token_id));
    print_titles();
    print_token(arena, &token, renewers);
    return true;
}

static bool describe(struct command *command, struct strings owners)
{
    struct arena *arena = command->arena;
    struct describe_delegation_token_request request = {NULL, owners.count > 0 ? 0 : -1};
    struct describe_delegation_token_response response;
    if (owners.count == 0) {
        puts("Calling describe token operation for current user.");
    } else {
        printf("Calling describe token operation for owners: %s\n", list_text(arena, owners));
    }
    EACH(owner, owners) {
        struct describe_delegation_token_request_describe_delegation_token_owner *item =
            ARRAY_PUSH_TO(arena, request.owners, request.owners_count);
        split_principal(*owner, &item->principal_type, &item->principal_name);
    }
    if (!client_request(command->client, TO_ANY, API_DESCRIBE_DELEGATION_TOKEN, &request, arena,
                        &response) ||
        !client_check(command->client, response.error_code, VIEW_NULL)) {
        return false;
    }
    printf("Total number of tokens : %d", response.tokens_count);
    print_titles();
    EACH_FIELD(token, response.tokens) {
        struct strings renewers = {0};
        EACH_FIELD(renewer, token->renewers) {
            strings_add(arena, &renewers,
                        PRINCIPAL_OF(arena, renewer->principal_type, renewer->principal_name));
        }
        print_token(arena, token, renewers);
    }
    return true;
}

static bool change_expiry(struct command *command, const char *period_option)
{
    struct client *client = command->client;
    const char *action = options_has(command->options, "renew") ? "renew" : "expire";
    const char *text = options_value(command->options, "hmac");
    int64_t period_ms = options_number(command->options, period_option, -1);
    struct renew_delegation_token_response renewed = {0};
    struct expire_delegation_token_response expired = {0};
    struct view hmac;
    assert(text != NULL);
    printf("Calling %s token operation with hmac :%s , %s-time-period :%" PRId64 "\n", action, text,
           action, period_ms);
    if (!base64_decode(command->arena, view_text(text), &hmac)) {
        return failure_set(client_last_failure(client), FAILURE_ARGUMENT, "--hmac is not base64");
    }
    bool is_sent = options_has(command->options, "renew")
                       ? client_request(client, TO_CONTROLLER, API_RENEW_DELEGATION_TOKEN,
                                        &(struct renew_delegation_token_request){hmac, period_ms},
                                        command->arena, &renewed)
                       : client_request(client, TO_CONTROLLER, API_EXPIRE_DELEGATION_TOKEN,
                                        &(struct expire_delegation_token_request){hmac, period_ms},
                                        command->arena, &expired);
    if (!is_sent || !client_check(client, renewed.error_code, VIEW_NULL) ||
        !client_check(client, expired.error_code, VIEW_NULL)) {
        return false;
    }
    printf("Completed %s operation. New expiry date : %s", action,
           time_text(command->arena, renewed.expiry_timestamp_ms + expired.expiry_timestamp_ms));
    return true;
}

static bool read_principals(const struct command *command, const char *option,
                            struct strings *principals)
{
    struct strings given = options_values(command->options, option);
    assert(principals->count == 0);
    EACH(principal, given) {
        if (strchr(*principal, ':') == NULL) {
            return command_usage_error(
                       command,
                       "expected a string in format principalType:principalName but got %s",
                       *principal) == 0;
        }
        strings_add(command->arena, principals, text_trim(command->arena, *principal));
    }
    return true;
}

static int run(struct command *command)
{
    const struct options *options = command->options;
    struct strings owners = {0};
    struct strings renewers = {0};
    if (options_count(options, "create|renew|expire|describe") != 1) {
        return command_usage_error(command, "Command must include exactly one action: --create, "
                                            "--renew, --expire or --describe");
    }
    const char *period = options_has(options, "create")   ? "max-life-time-period"
                         : options_has(options, "renew")  ? "renew-time-period"
                         : options_has(options, "expire") ? "expiry-time-period"
                                                          : NULL;
    if (!command_require(command, "command-config") ||
        (options_has(options, "renew|expire") && !command_require(command, "hmac")) ||
        (period != NULL && !command_require(command, period)) ||
        !read_principals(command, "owner-principal", &owners) ||
        !read_principals(command, "renewer-principal", &renewers) || !command_connect(command)) {
        return 1;
    }
    bool is_done = period == NULL                   ? describe(command, owners)
                   : options_has(options, "create") ? create(command, owners, renewers)
                                                    : change_expiry(command, period);
    return is_done ? 0 : command_client_error(command);
}

int kafka_delegation_tokens_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-delegation-tokens", "Creates, renews, expires and describes delegation tokens.",
        specs, run};
    return command_main(&spec, count, words);
}
