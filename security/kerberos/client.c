/* With a keytab, the library keeps the tickets in memory and replaces them before they expire. */
#include "security/kerberos/client.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/list.h"
#include "base/memory.h"
#include "io/host_name.h"
#include "security/jaas.h"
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
    char *host;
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

/* SERVICE/HOST in the realm that krb5.conf maps the host to, or else in the default realm. */
static struct view principal_of(const char *service, const char *given, struct arena *arena)
{
    char host[HOST_NAME_CANONICAL_BYTES] = "";
    size_t length = strnlen(given, sizeof host - 1);
    length -= length > 0 && given[length - 1] == '.';
    for (size_t i = 0; i < length; i++) {
        host[i] = (char)tolower((uint8_t)given[i]);
    }
    krb5_context context;
    char **realms = NULL;
    struct view name = arena_format(arena, "%s/%s", service, host);
    if (gss.krb5_init_context(&context) != 0) {
        return name;
    }
    if (gss.krb5_get_host_realm(context, host, &realms) == 0) {
        bool is_mapped = realms[0] != NULL && realms[0][0] != '\0';
        name = is_mapped ? arena_format(arena, "%s/%s@%s", service, host, realms[0]) : name;
        gss.krb5_free_host_realm(context, realms);
    }
    gss.krb5_free_context(context);
    return name;
}

struct target {
    struct view name;
    gss_OID type;
};

/* Java asks for the host that it dials, or for its canonical name if that only adds a domain or
 * names an address. The last target is the library's choice, which follows aliases and reverse
 * DNS. Returns their number. */
static size_t list_targets(const struct login *login, struct arena *arena, struct target targets[3])
{
    assert(login->host != NULL);
    const char *service = login->client->service;
    char canonical[HOST_NAME_CANONICAL_BYTES];
    size_t length = strlen(login->host);
    size_t count = 0;
    if (host_name_canonical(login->host, canonical) &&
        (host_name_is_address(login->host) ||
         (strncasecmp(canonical, login->host, length) == 0 && canonical[length] == '.'))) {
        targets[count++] = (struct target){principal_of(service, canonical, arena),
                                           *gss.GSS_KRB5_NT_PRINCIPAL_NAME};
    }
    targets[count++] =
        (struct target){principal_of(service, login->host, arena), *gss.GSS_KRB5_NT_PRINCIPAL_NAME};
    targets[count++] = (struct target){arena_format(arena, "%s@%s", service, login->host),
                                       *gss.GSS_C_NT_HOSTBASED_SERVICE};
    return count;
}

static enum sasl_outcome try_target(struct login *login, struct target target,
                                    struct buffer *output)
{
    assert(target.name.data != NULL && login->credential != GSS_C_NO_CREDENTIAL);
    gss_buffer_desc name = gss_input(target.name);
    OM_uint32 minor;
    gss.gss_delete_sec_context(&minor, &login->context, GSS_C_NO_BUFFER);
    gss.gss_release_name(&minor, &login->target);
    output->length = 0;
    OM_uint32 major = gss.gss_import_name(&minor, &name, target.type, &login->target);
    return gss_check(major, minor, &login->exchange.failure)
               ? establish(&login->exchange, VIEW_NULL, output)
               : SASL_FAILED;
}

static enum sasl_outcome get_ticket(struct sasl_exchange *exchange, struct view input,
                                    struct buffer *output)
{
    struct login *login = container_of(exchange, struct login, exchange);
    struct gssapi_client *client = login->client;
    struct security_failure first_failure = {0};
    enum sasl_outcome outcome = SASL_FAILED;
    struct target targets[3];
    struct arena arena;
    assert(input.data == NULL);
    arena_init(&arena, SIZE_MAX / 2);
    size_t count = list_targets(login, &arena, targets);
    pthread_mutex_lock(&client->lock);
    bool has_credential = gss_acquire(client->principal, GSS_C_INITIATE, &client->store,
                                      &login->credential, &first_failure);
    for (size_t i = 0; i < count && has_credential && outcome == SASL_FAILED; i++) {
        outcome = try_target(login, targets[i], output);
        first_failure = i == 0 ? exchange->failure : first_failure;
    }
    pthread_mutex_unlock(&client->lock);
    arena_free(&arena);
    exchange->failure = outcome == SASL_FAILED ? first_failure : (struct security_failure){0};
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
    free(login->host);
}

static struct sasl_exchange *begin(struct sasl_provider *provider, const char *host)
{
    struct login *login = memory_new_zero(1, sizeof *login);
    assert(host != NULL);
    login->client = container_of(provider, struct gssapi_client, provider);
    login->host = memory_copy_text(host);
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
    const char *keytab = gss_keytab(settings);
    const char *cache = setting_of_option(settings, "ticketCache").value;
    assert(client->store.count == 0);
    bool uses_cache = setting_is_true(setting_of_option(settings, "useTicketCache"));
    bool has_key = keytab != NULL && client->principal != NULL && access(keytab, R_OK) == 0;
    if (!setting_is_true(setting_of_option(settings, "useKeyTab")) || (uses_cache && !has_key)) {
        client->sources[0] = (gss_key_value_element_desc){"ccache", keep(client, cache)};
        client->store = (gss_key_value_set_desc){cache != NULL, client->sources};
        return settings->jaas == NULL || uses_cache ||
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
    return access(keytab, R_OK) == 0 ||
           security_fail(failure, "%s: cannot read the keyTab %s: %s", settings->jaas_source,
                         keytab, strerror(errno));
}

struct sasl_provider *gssapi_client_open(const struct sasl_settings *settings,
                                         struct security_failure *failure)
{
    struct sasl_setting service = setting_of(settings, "sasl.kerberos.service.name");
    const char *option = setting_of_option(settings, "serviceName").value;
    option = option != NULL ? option : jaas_any_option(settings->modules, "serviceName");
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
