/* With a keytab, the library keeps the tickets in memory and replaces them before they expire. */
#include "security/kerberos/client.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/list.h"
#include "base/memory.h"
#include "security/kerberos/gss.h"
#include "security/setting.h"

struct gssapi_client {
    struct sasl_provider provider;
    struct arena arena; /* the strings */
    const char *service;
    const char *principal; /* null: the cache's */
    gss_key_value_element_desc sources[2];
    gss_key_value_set_desc store;
    pthread_mutex_t lock; /* one login at a time asks the KDC */
};

struct login {
    struct sasl_exchange exchange;
    struct gssapi_client *client;
    struct buffer service_at_host;
    gss_name_t target;
    gss_cred_id_t credential;
    gss_ctx_id_t context;
};

static enum sasl_outcome finish(struct sasl_exchange *exchange, struct view input,
                                struct buffer *output)
{
    assert(exchange->failure.text[0] == '\0' && output->length == 0);
    (void)input;
    return SASL_DONE;
}

static enum sasl_outcome choose_layer(struct sasl_exchange *exchange, struct view input,
                                      struct buffer *output)
{
    const struct login *login = container_of(exchange, struct login, exchange);
    exchange->step = finish;
    return gss_read_no_layer(login->context, input, &exchange->failure) &&
                   gss_write_no_layer(login->context, output, &exchange->failure)
               ? SASL_CONTINUE
               : SASL_FAILED;
}

static enum sasl_outcome establish(struct sasl_exchange *exchange, struct view input,
                                   struct buffer *output)
{
    struct login *login = container_of(exchange, struct login, exchange);
    gss_buffer_desc token = gss_input(input);
    gss_buffer_desc next = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor;
    assert(login->target != GSS_C_NO_NAME);
    OM_uint32 major = gss.gss_init_sec_context(
        &minor, login->credential, &login->context, login->target, *gss.gss_mech_krb5,
        GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG | GSS_C_INTEG_FLAG, 0, GSS_C_NO_CHANNEL_BINDINGS,
        &token, NULL, &next, NULL, NULL);
    gss_take_output(&next, output);
    exchange->step = major == GSS_S_COMPLETE ? choose_layer : establish;
    return gss_check(major, minor, &exchange->failure) ? SASL_CONTINUE : SASL_FAILED;
}

static enum sasl_outcome get_ticket(struct sasl_exchange *exchange, struct view input,
                                    struct buffer *output)
{
    struct login *login = container_of(exchange, struct login, exchange);
    struct gssapi_client *client = login->client;
    gss_buffer_desc name = gss_input(buffer_view(&login->service_at_host));
    OM_uint32 minor;
    assert(input.data == NULL);
    pthread_mutex_lock(&client->lock);
    OM_uint32 major =
        gss.gss_import_name(&minor, &name, *gss.GSS_C_NT_HOSTBASED_SERVICE, &login->target);
    enum sasl_outcome outcome =
        gss_check(major, minor, &exchange->failure) &&
                gss_acquire(client->principal, GSS_C_INITIATE, &client->store, &login->credential,
                            &exchange->failure)
            ? establish(exchange, input, output)
            : SASL_FAILED;
    pthread_mutex_unlock(&client->lock);
    exchange->may_block = false;
    return outcome;
}

static void release(struct sasl_exchange *exchange)
{
    struct login *login = container_of(exchange, struct login, exchange);
    OM_uint32 ignored;
    gss.gss_delete_sec_context(&ignored, &login->context, GSS_C_NO_BUFFER);
    gss.gss_release_cred(&ignored, &login->credential);
    gss.gss_release_name(&ignored, &login->target);
    buffer_free(&login->service_at_host);
}

static struct sasl_exchange *begin(struct sasl_provider *provider, const char *host)
{
    struct login *login = memory_new_zero(1, sizeof *login);
    assert(host != NULL);
    login->client = container_of(provider, struct gssapi_client, provider);
    buffer_append(&login->service_at_host, login->client->service, strlen(login->client->service));
    buffer_append(&login->service_at_host, "@", 1);
    buffer_append(&login->service_at_host, host, strlen(host));
    login->exchange.step = get_ticket;
    login->exchange.release = release;
    login->exchange.may_block = true;
    return &login->exchange;
}

static void client_free(struct sasl_provider *provider)
{
    struct gssapi_client *client = container_of(provider, struct gssapi_client, provider);
    arena_free(&client->arena);
    pthread_mutex_destroy(&client->lock);
    free(client);
}

static const char *keep(struct gssapi_client *client, const char *text)
{
    return text != NULL ? (const char *)arena_format(&client->arena, "%s", text).data : NULL;
}

/* An empty store means the system's ticket cache. */
static bool read_sources(struct gssapi_client *client, const struct sasl_settings *settings,
                         struct security_failure *failure)
{
    const char *keytab = setting_of_option(settings, "keyTab").value;
    const char *cache = setting_of_option(settings, "ticketCache").value;
    assert(client->store.count == 0);
    if (!setting_is_true(setting_of_option(settings, "useKeyTab"))) {
        client->sources[0] = (gss_key_value_element_desc){"ccache", keep(client, cache)};
        client->store = (gss_key_value_set_desc){cache != NULL, client->sources};
        return settings->jaas == NULL ||
               setting_is_true(setting_of_option(settings, "useTicketCache")) ||
               security_fail(failure,
                             "%s: Krb5LoginModule needs useKeyTab=true or useTicketCache=true",
                             settings->jaas_source);
    }
    if (keytab == NULL || client->principal == NULL) {
        return security_fail(failure, "%s: useKeyTab=true needs the options keyTab and principal",
                             settings->jaas_source);
    }
    cache = (const char *)arena_format(&client->arena, "MEMORY:%s", client->principal).data;
    client->sources[0] = (gss_key_value_element_desc){"ccache", cache};
    client->sources[1] = (gss_key_value_element_desc){"client_keytab", keep(client, keytab)};
    client->store = (gss_key_value_set_desc){2, client->sources};
    const char *path = strncmp(keytab, "FILE:", 5) == 0 ? keytab + 5 : keytab;
    return access(path, R_OK) == 0 || security_fail(failure, "%s: cannot read the keyTab %s: %s",
                                                    settings->jaas_source, path, strerror(errno));
}

struct sasl_provider *gssapi_client_open(const struct sasl_settings *settings,
                                         struct security_failure *failure)
{
    struct sasl_setting service = setting_of(settings, "sasl.kerberos.service.name");
    const char *option = setting_of_option(settings, "serviceName").value;
    if (service.value == NULL && option == NULL) {
        security_fail(failure, "%s must be set for GSSAPI", service.name);
        return NULL;
    }
    if (service.value != NULL && option != NULL && strcmp(service.value, option) != 0) {
        security_fail(failure, "%s differs from the option serviceName in %s", service.name,
                      settings->jaas_source);
        return NULL;
    }
    struct gssapi_client *client = memory_new_zero(1, sizeof *client);
    client->provider = (struct sasl_provider){begin, client_free};
    arena_init(&client->arena, SIZE_MAX);
    pthread_mutex_init(&client->lock, NULL);
    client->service = keep(client, option != NULL ? option : service.value);
    client->principal = keep(client, setting_of_option(settings, "principal").value);
    if (gss_load(failure) && read_sources(client, settings, failure)) {
        return &client->provider;
    }
    client_free(&client->provider);
    return NULL;
}
