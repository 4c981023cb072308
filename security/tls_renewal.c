/* The checks that Kafka makes before it replaces the stores of a running listener (KIP-226). */
#include <assert.h>

#include "security/stores/key_choice.h"
#include "security/subject.h"
#include "security/tls_setup.h"
#include "security/x509/names.h"
#include "security/x509/path.h"

static bool have_same_subject(const struct key_entry *one, const struct key_entry *other)
{
    return openssl.X509_NAME_cmp(openssl.X509_get_subject_name(one->certificate),
                                 openssl.X509_get_subject_name(other->certificate)) == 0;
}

static bool fail_for(const struct key_entry *entry, const char *what, const char *key,
                     struct security_failure *failure)
{
    struct buffer subject = {0};
    subject_write(openssl.X509_get_subject_name(entry->certificate), &subject);
    security_fail(failure, "%s %.*s; %s=true allows that", what, VIEW_PRINT(buffer_view(&subject)),
                  key);
    buffer_free(&subject);
    return false;
}

static bool has_subject(const struct key_store *store, const struct key_entry *entry)
{
    for (size_t i = 0; i < store->key_count; i++) {
        if (have_same_subject(&store->keys[i], entry)) {
            return true;
        }
    }
    return false;
}

static bool keeps_subjects(const struct key_store *current, const struct key_store *next,
                           struct security_failure *failure)
{
    for (size_t i = 0; i < current->key_count; i++) {
        if (!has_subject(next, &current->keys[i])) {
            return fail_for(&current->keys[i], "the new key store lacks the distinguished name",
                            "ssl.allow.dn.changes", failure);
        }
    }
    for (size_t i = 0; i < next->key_count; i++) {
        if (!has_subject(current, &next->keys[i])) {
            return fail_for(&next->keys[i], "the new key store adds the distinguished name",
                            "ssl.allow.dn.changes", failure);
        }
    }
    return true;
}

static bool keeps_names(const struct key_store *current, const struct key_store *next,
                        struct security_failure *failure)
{
    for (size_t i = 0; i < current->key_count; i++) {
        bool is_kept = false;
        for (size_t j = 0; j < next->key_count && !is_kept; j++) {
            is_kept = names_are_kept(current->keys[i].certificate, next->keys[j].certificate);
        }
        if (!is_kept) {
            return fail_for(&current->keys[i],
                            "the new key store lacks a subject alternative name of",
                            "ssl.allow.san.changes", failure);
        }
    }
    return true;
}

/* The result of the verification when `holder` presents its key to `judge`. */
static int present(const struct tls_setup *holder, const struct tls_setup *judge, bool as_server)
{
    const struct key_request request = {
        .is_server = as_server,
        .is_pkix = holder->is_pkix,
        .authorities = as_server ? NULL : openssl.SSL_CTX_get_client_CA_list(judge->ssl)};
    const struct key_entry *entry = key_choose(&holder->keys, &request);
    const struct path_rules rules = {as_server, KU_DIGITAL_SIGNATURE, judge->allows_weak};
    assert(holder->is_server && judge->is_server);
    if (entry == NULL) {
        return X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
    }
    return path_verify(openssl.SSL_CTX_get_cert_store(judge->ssl), entry->certificate,
                       entry->issuers, &rules)
        .error;
}

static int trust_error(const struct tls_setup *holder, const struct tls_setup *judge)
{
    int error = present(holder, judge, true);
    return error == X509_V_OK && judge->requires_certificate ? present(holder, judge, false)
                                                             : error;
}

/* A node that does not trust its own certificate, as after it expired, has nothing to lose. */
static bool trust_each_other(const struct tls_setup *current, const struct tls_setup *next,
                             struct security_failure *failure)
{
    assert(current->keys.key_count > 0 && next->keys.key_count > 0);
    if (trust_error(current, current) != X509_V_OK) {
        return true;
    }
    int error = trust_error(next, current);
    if (error != X509_V_OK) {
        return security_fail(failure,
                             "the current trust store of the inter-broker listener rejects the new "
                             "certificate: %s",
                             openssl.X509_verify_cert_error_string(error));
    }
    error = trust_error(current, next);
    return error == X509_V_OK ||
           security_fail(failure,
                         "the new trust store of the inter-broker listener rejects the current "
                         "certificate: %s",
                         openssl.X509_verify_cert_error_string(error));
}

static bool may_replace(const struct tls_setup *current, const struct tls_setup *next,
                        const struct tls_renewal_rules *rules, struct security_failure *failure)
{
    assert(current->is_server == next->is_server);
    if ((current->keys.key_count > 0) != (next->keys.key_count > 0)) {
        return security_fail(failure, "a key store cannot be added to a listener or removed");
    }
    if (!current->has_trust_store && next->has_trust_store) {
        return security_fail(failure, "a trust store cannot be added to a listener without one");
    }
    return (rules->allows_new_subject || keeps_subjects(&current->keys, &next->keys, failure)) &&
           (rules->allows_lost_names || keeps_names(&current->keys, &next->keys, failure)) &&
           (!rules->is_inter_broker || !current->is_server ||
            trust_each_other(current, next, failure));
}

bool tls_context_may_replace(struct tls_context *current, struct tls_context *next,
                             const struct tls_renewal_rules *rules,
                             struct security_failure *failure)
{
    assert(current != next);
    struct tls_setup *before = tls_context_setup(current);
    struct tls_setup *after = tls_context_setup(next);
    bool is_allowed = may_replace(before, after, rules, failure);
    tls_setup_unref(before);
    tls_setup_unref(after);
    return is_allowed;
}
