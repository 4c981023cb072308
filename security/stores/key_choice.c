/* Each key gets a rank, and the lowest wins. */
#include "security/stores/key_choice.h"

#include <assert.h>

#include "security/x509/names.h"

enum fit { FIT_ISSUER, FIT_SUBJECT, FIT_NONE };

static bool has_name(const STACK_OF(X509_NAME) * names, const X509_NAME *name)
{
    const OPENSSL_STACK *list = (const OPENSSL_STACK *)names;
    for (int i = 0; i < openssl.OPENSSL_sk_num(list); i++) {
        if (openssl.X509_NAME_cmp(openssl.OPENSSL_sk_value(list, i), name) == 0) {
            return true;
        }
    }
    return false;
}

/* Java looks only at issuers. Failing that, a certificate that the peer trusts by itself is better
 * than none. */
static enum fit fit_of(const struct key_entry *entry, const STACK_OF(X509_NAME) * authorities)
{
    if (openssl.OPENSSL_sk_num((const OPENSSL_STACK *)authorities) <= 0) {
        return FIT_ISSUER;
    }
    enum fit fit = FIT_NONE;
    for (int i = -1; i < certificates_count(entry->issuers); i++) {
        const X509 *certificate = i < 0 ? entry->certificate : certificates_at(entry->issuers, i);
        if (has_name(authorities, openssl.X509_get_issuer_name(certificate))) {
            return FIT_ISSUER;
        }
        fit = has_name(authorities, openssl.X509_get_subject_name(certificate)) ? FIT_SUBJECT : fit;
    }
    return fit;
}

static uint64_t suitability_rank(const struct key_entry *entry, const struct key_request *request)
{
    if (!certificate_allows_use(entry->certificate, request->is_server, KU_DIGITAL_SIGNATURE)) {
        return 3;
    }
    if (certificate_check_dates(entry->certificate) != X509_V_OK) {
        return 2;
    }
    return request->server_name != NULL &&
           names_check_host(entry->certificate, request->server_name) != X509_V_OK;
}

/* The order of Java's signature schemes. */
static uint64_t type_rank(int type)
{
    static const int order[] = {EVP_PKEY_EC, EVP_PKEY_ED25519, EVP_PKEY_ED448, EVP_PKEY_RSA,
                                EVP_PKEY_RSA_PSS};
    uint64_t rank = 0;
    while (rank < sizeof order / sizeof *order && order[rank] != type) {
        rank++;
    }
    return rank;
}

/* The bucket in a HashMap with all aliases of the store. */
static uint64_t alias_rank(const struct key_store *store, const struct key_entry *entry)
{
    size_t buckets = 16;
    assert(store->key_count <= KEY_STORE_MAX_KEYS);
    while (store->key_count > buckets / 4 * 3) {
        buckets *= 2;
    }
    return (entry->alias_hash ^ entry->alias_hash >> 16) & (buckets - 1);
}

const struct key_entry *key_choose(const struct key_store *store, const struct key_request *request)
{
    const struct key_entry *best = NULL;
    uint64_t best_rank = UINT64_MAX;
    for (size_t i = 0; i < store->key_count; i++) {
        const struct key_entry *entry = &store->keys[i];
        assert(entry->key != NULL && entry->certificate != NULL);
        int type = openssl.EVP_PKEY_get_base_id(entry->key);
        enum fit fit = fit_of(entry, request->authorities);
        if (fit == FIT_NONE || (request->key_type != 0 && request->key_type != type)) {
            continue;
        }
        uint64_t rank =
            (uint64_t)fit << 48 | type_rank(type) << 16 |
            (request->is_pkix ? suitability_rank(entry, request) << 32 : alias_rank(store, entry));
        if (rank < best_rank) {
            best = entry;
            best_rank = rank;
        }
    }
    return best;
}
