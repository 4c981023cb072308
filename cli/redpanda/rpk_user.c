/* rpk security user. As in Redpanda, a user has one password. */
#include <stdio.h>

#include "cli/command/command.h"
#include "cli/redpanda/rpk_call.h"
#include "client/admin/users.h"

enum { ITERATIONS = 4096 };

static bool connect_to_admin(struct rpk_call *call)
{
    call->is_for_admin_port = true;
    return rpk_connect(call);
}

/* Sets the credential, unless it has no password, and then deletes the user's others. */
static bool replace(struct rpk_call *call, const char *name, struct scram_credential kept)
{
    struct scram_users users;
    if (!admin_describe_scram(call->client, call->arena, name, &users)) {
        return false;
    }
    if (users.count != 1 || users.items[0].credentials.count == 0) {
        return failure_set(client_last_failure(call->client), FAILURE_ARGUMENT,
                           "There is no user %s.", name);
    }
    bool is_done = kept.password == NULL || admin_alter_scram(call->client, call->arena, name,
                                                              (struct scram_credentials){&kept, 1});
    EACH(old, users.items[0].credentials) {
        is_done = is_done && (old->mechanism == kept.mechanism ||
                              admin_alter_scram(call->client, call->arena, name,
                                                (struct scram_credentials){old, 1}));
    }
    return is_done;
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
    if (!connect_to_admin(call)) {
        return 1;
    }
    if (is_new ? !admin_alter_scram(call->client, call->arena, name,
                                    (struct scram_credentials){&credential, 1})
               : !replace(call, name, credential)) {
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
    if (!rpk_expect_words(call, false) || !connect_to_admin(call)) {
        return 1;
    }
    if (!replace(call, call->words.items[0], (struct scram_credential){SCRAM_UNKNOWN})) {
        return rpk_fail(call, "delete the user");
    }
    printf("Deleted user \"%s\".\n", call->words.items[0]);
    return 0;
}

int rpk_user_list(struct rpk_call *call)
{
    struct strings cells = text_split(call->arena, "USERNAME", ',');
    struct scram_users users;
    if (!connect_to_admin(call)) {
        return 1;
    }
    if (!admin_describe_scram(call->client, call->arena, NULL, &users)) {
        return rpk_fail(call, "list users");
    }
    EACH(user, users) {
        RPK_ROW(call, &cells, user->name);
    }
    rpk_print_table(cells, 1);
    return 0;
}
