/* rpk security user. As in Redpanda, a user has one password. */
#include <event2/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "features/http/redpanda.h"
#include "cli/command/command.h"
#include "cli/redpanda/rpk_admin.h"
#include "client/redpanda/users.h"

enum { ITERATIONS = 4096 };

#define USERS "/v1/security/users"

/* A credential without a password deletes the user. */
static bool change_user(struct rpk_call *call, const char *name, struct scram_credential credential,
                        bool is_new)
{
    if (is_new ? call->open_admin == NULL : !rpk_uses_admin(call)) {
        bool keeps_password =
            is_new && view_is(view_text(call->login),
                              text_format(call->arena, "%s:%s", name, credential.password));
        if (!keeps_password && !redpanda_check_user(call->client, call->arena, name, credential)) {
            return false;
        }
        return is_new ? admin_alter_scram(call->client, call->arena, name,
                                          (struct scram_credentials){&credential, 1})
                      : admin_replace_scram(call->client, call->arena, name, credential, true);
    }
    char *encoded = evhttp_encode_uri(name);
    const char *path = is_new ? USERS : text_format(call->arena, USERS "/%s", encoded);
    free(encoded);
    if (credential.password == NULL) {
        return rpk_admin_request(call, "DELETE", path, NULL, NULL);
    }
    return rpk_admin_request(call, is_new ? "POST" : "PUT", path,
                             json_pack("{ssssss}", "username", name, "password",
                                       credential.password, "algorithm",
                                       admin_scram_name(credential.mechanism)),
                             NULL);
}

static int set_password(struct rpk_call *call, bool is_new)
{
    const char *name =
        rpk_value(call, "new-username", call->words.count == 1 ? call->words.items[0] : NULL);
    const char *password = rpk_value(call, "new-password|p", NULL);
    struct scram_credential credential = {
        admin_scram_mechanism(
            text_upper(call->arena, rpk_value(call, "mechanism", "scram-sha-256"))),
        ITERATIONS, password != NULL || !is_new ? password : rpk_value(call, "password", NULL)};
    if (name == NULL || credential.password == NULL || credential.mechanism == SCRAM_UNKNOWN) {
        return command_error(
            "usage: rpk security user %s NAME -p PASSWORD [--mechanism scram-sha-512]",
            is_new ? "create" : "update");
    }
    if (!rpk_connect_admin(call)) {
        return 1;
    }
    if (!change_user(call, name, credential, is_new)) {
        return rpk_fail(call, is_new ? "create the user" : "update the user");
    }
    printf("%s user \"%s\".\n", is_new ? "Created" : "Updated", name);
    return 0;
}

int rpk_user_create(struct rpk_call *call)
{
    return set_password(call, true);
}

int rpk_user_update(struct rpk_call *call)
{
    return set_password(call, false);
}

int rpk_user_delete(struct rpk_call *call)
{
    if (!rpk_expect_words(call, false) || !rpk_connect_admin(call)) {
        return 1;
    }
    if (!change_user(call, call->words.items[0], (struct scram_credential){SCRAM_UNKNOWN}, false)) {
        return rpk_fail(call, "delete the user");
    }
    printf("Deleted user \"%s\".\n", call->words.items[0]);
    return 0;
}

int rpk_user_list(struct rpk_call *call)
{
    struct strings cells = text_split(call->arena, "USERNAME", ',');
    struct scram_users users = {0};
    if (!rpk_connect_admin(call)) {
        return 1;
    }
    if (rpk_uses_admin(call) ? !rpk_admin_request(call, "GET", USERS, NULL, &cells)
                             : !admin_describe_scram(call->client, call->arena, NULL, &users)) {
        return rpk_fail(call, "list users");
    }
    EACH(user, users) {
        if (strcmp(user->name, REDPANDA_NODE_USER) != 0) {
            RPK_ROW(call, &cells, user->name);
        }
    }
    rpk_print_table(cells, 1);
    return 0;
}
