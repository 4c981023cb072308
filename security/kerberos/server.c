/* The library reads the keytab for each login, so a new key needs no restart. As in Kafka, a
 * session does not end with its ticket. */
#include "security/kerberos/server.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "base/memory.h"
#include "security/kerberos/gss.h"
#include "security/kerberos/rules.h"
#include "security/setting.h"

struct gssapi_server {
    struct sasl_provider provider;
    gss_cred_id_t credential;
    struct kerberos_rules *rules;
};

struct login {
    struct sasl_exchange exchange;
    const struct gssapi_server *server;
    gss_ctx_id_t context;
};

static enum sasl_outcome take_layer(struct sasl_exchange *exchange, struct view input,
                                    struct buffer *output)
{
    const struct login *login = container_of(exchange, struct login, exchange);
    assert(exchange->user != NULL && output->length == 0);
    return gss_read_no_layer(login->context, input, &exchange->failure) ? SASL_DONE : SASL_FAILED;
}

static enum sasl_outcome offer_layer(struct sasl_exchange *exchange, struct view input,
                                     struct buffer *output)
{
    const struct login *login = container_of(exchange, struct login, exchange);
    (void)input;
    exchange->step = take_layer;
    return gss_write_no_layer(login->context, output, &exchange->failure) ? SASL_CONTINUE
                                                                          : SASL_FAILED;
}

static bool map_name(struct login *login, gss_name_t name)
{
    struct sasl_exchange *exchange = &login->exchange;
    gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor;
    OM_uint32 major = gss.gss_display_name(&minor, name, &text, NULL);
    assert(exchange->user == NULL);
    if (gss_check(major, minor, &exchange->failure)) {
        const struct view principal = {text.value, text.length};
        exchange->user = kerberos_rules_apply(login->server->rules, principal);
        if (exchange->user == NULL) {
            security_fail(&exchange->failure,
                          "sasl.kerberos.principal.to.local.rules gives no user name for %.*s",
                          VIEW_PRINT(principal));
        }
    }
    gss.gss_release_buffer(&minor, &text);
    return exchange->user != NULL;
}

/* Kerberos needs one token. Its reply is empty unless the client asks for mutual authentication. */
static enum sasl_outcome take_ticket(struct sasl_exchange *exchange, struct view input,
                                     struct buffer *output)
{
    struct login *login = container_of(exchange, struct login, exchange);
    gss_buffer_desc token = gss_input(input);
    gss_buffer_desc reply = GSS_C_EMPTY_BUFFER;
    gss_name_t name = GSS_C_NO_NAME;
    OM_uint32 flags = 0;
    OM_uint32 minor;
    assert(login->context == GSS_C_NO_CONTEXT);
    OM_uint32 major = gss.gss_accept_sec_context(&minor, &login->context, login->server->credential,
                                                 &token, GSS_C_NO_CHANNEL_BINDINGS, &name, NULL,
                                                 &reply, &flags, NULL, NULL);
    bool is_accepted =
        gss_check(major, minor, &exchange->failure) &&
        ((major == GSS_S_COMPLETE && (flags & GSS_C_ANON_FLAG) == 0) ||
         security_fail(&exchange->failure, "the message is not the Kerberos ticket of a user")) &&
        map_name(login, name);
    gss.gss_release_name(&minor, &name);
    gss_take_output(&reply, output);
    exchange->step = offer_layer;
    exchange->may_block = false;
    if (!is_accepted) {
        output->length = 0;
        return SASL_FAILED;
    }
    return output->length > 0 ? SASL_CONTINUE : offer_layer(exchange, VIEW_EMPTY, output);
}

static void release(struct sasl_exchange *exchange)
{
    OM_uint32 ignored;
    gss.gss_delete_sec_context(&ignored, &container_of(exchange, struct login, exchange)->context,
                               GSS_C_NO_BUFFER);
}

static struct sasl_exchange *begin(struct sasl_provider *provider, const char *host)
{
    struct login *login = memory_new_zero(1, sizeof *login);
    assert(host == NULL);
    login->server = container_of(provider, struct gssapi_server, provider);
    login->exchange.step = take_ticket;
    login->exchange.release = release;
    login->exchange.may_block = true;
    return &login->exchange;
}

static void server_free(struct sasl_provider *provider)
{
    struct gssapi_server *server = container_of(provider, struct gssapi_server, provider);
    OM_uint32 ignored;
    gss.gss_release_cred(&ignored, &server->credential);
    kerberos_rules_free(server->rules);
    free(server);
}

/* Without a default realm in krb5.conf, DEFAULT applies to the realm of the server's principal. */
static bool read_rules(struct gssapi_server *server, const struct sasl_settings *settings,
                       const char *principal, struct security_failure *failure)
{
    struct sasl_setting text = setting_of(settings, "sasl.kerberos.principal.to.local.rules");
    const char *own_realm = principal != NULL ? strrchr(principal, '@') : NULL;
    krb5_context context;
    char *realm = NULL;
    if (gss.krb5_init_context(&context) != 0) {
        return security_fail(failure, "Kerberos cannot read krb5.conf");
    }
    gss.krb5_get_default_realm(context, &realm);
    const char *default_realm = realm == NULL && own_realm != NULL ? own_realm + 1 : realm;
    server->rules = kerberos_rules_new(view_text(text.value != NULL ? text.value : "DEFAULT"),
                                       default_realm, failure);
    if (server->rules != NULL) {
        kerberos_rules_warn(server->rules, text.name);
    }
    gss.krb5_free_default_realm(context, realm);
    gss.krb5_free_context(context);
    return server->rules != NULL || security_fail(failure, "%s: %s", text.name, failure->text);
}

struct sasl_provider *gssapi_server_open(const struct sasl_settings *settings,
                                         struct security_failure *failure)
{
    if (settings->jaas == NULL) {
        security_fail(failure, "%s has no Krb5LoginModule with the options keyTab and principal",
                      settings->jaas_source);
        return NULL;
    }
    if (!gss_load(failure)) {
        return NULL;
    }
    const char *principal = setting_of_option(settings, "principal").value;
    principal = principal != NULL && strcmp(principal, "*") != 0 ? principal : NULL;
    gss_key_value_element_desc keytab = {"keytab", gss_keytab(settings)};
    const gss_key_value_set_desc store = {keytab.value != NULL, &keytab};
    struct gssapi_server *server = memory_new_zero(1, sizeof *server);
    server->provider = (struct sasl_provider){begin, server_free};
    if (read_rules(server, settings, principal, failure) &&
        (gss_acquire(principal, GSS_C_ACCEPT, &store, &server->credential, failure) ||
         security_fail(failure, "%s: cannot use the keyTab: %s", settings->jaas_source,
                       failure->text))) {
        return &server->provider;
    }
    server_free(&server->provider);
    return NULL;
}
