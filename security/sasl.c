/* The names of the mechanisms, and the choice of one for a client. */
#include "security/sasl.h"

#include <assert.h>
#include <stdlib.h>

#include "security/kerberos/client.h"
#include "security/oauth/client.h"
#include "security/plain.h"
#include "security/scram_client.h"

static const char *const names[SASL_MECHANISM_COUNT] = {
    [SASL_PLAIN] = "PLAIN",
    [SASL_SCRAM_SHA_256] = "SCRAM-SHA-256",
    [SASL_SCRAM_SHA_512] = "SCRAM-SHA-512",
    [SASL_OAUTHBEARER] = "OAUTHBEARER",
    [SASL_GSSAPI] = "GSSAPI",
};

const char *sasl_mechanism_name(enum sasl_mechanism mechanism)
{
    assert(mechanism < SASL_MECHANISM_COUNT);
    return names[mechanism];
}

bool sasl_mechanism_parse(struct view name, enum sasl_mechanism *mechanism)
{
    for (int i = 0; i < SASL_MECHANISM_COUNT; i++) {
        if (view_is(name, names[i])) {
            *mechanism = (enum sasl_mechanism)i;
            return true;
        }
    }
    return false;
}

struct sasl_provider *sasl_client_open(enum sasl_mechanism mechanism,
                                       const struct sasl_settings *settings,
                                       struct security_failure *failure)
{
    assert(settings->find != NULL && settings->jaas_source != NULL);
    switch (mechanism) {
    case SASL_PLAIN:
        return plain_client_open(settings, failure);
    case SASL_SCRAM_SHA_256:
    case SASL_SCRAM_SHA_512:
        return scram_client_open(mechanism, settings, failure);
    case SASL_OAUTHBEARER:
        return oauth_client_open(settings, failure);
    default:
        assert(mechanism == SASL_GSSAPI);
        return gssapi_client_open(settings, failure);
    }
}

void sasl_provider_free(struct sasl_provider *provider)
{
    if (provider != NULL) {
        provider->free(provider);
    }
}

void sasl_exchange_free(struct sasl_exchange *exchange)
{
    if (exchange == NULL) {
        return;
    }
    if (exchange->release != NULL) {
        exchange->release(exchange);
    }
    free(exchange->user);
    free(exchange->groups);
    free(exchange);
}
