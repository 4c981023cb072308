/* A depth-first search, which has each complete path validated. Signatures tell issuers of the same
 * name apart, so a forged path never reaches the validation. */
#include "security/x509/path.h"

#include <assert.h>

#include "security/x509/certificates.h"

enum { MAX_CANDIDATES = 32 }; /* signatures checked with keys that the peer has sent */

struct search {
    X509_STORE_CTX *trusted;
    const STACK_OF(X509) * others;
    const struct path_rules *rules;
    X509 *path[PATH_MAX_CERTIFICATES]; /* from the leaf */
    int candidates;
    bool has_path; /* the result is that of a complete path */
    struct path_result best;
};

static int rank_of(struct path_result result)
{
    return result.error != X509_V_OK ? 2 : result.weakness != NULL;
}

/* Validates path[0] to path[anchor_at], and keeps the result if it is the best so far. */
static void validate(struct search *search, int anchor_at)
{
    assert(anchor_at < PATH_MAX_CERTIFICATES);
    struct path_result result = validation_run(search->path, anchor_at, search->rules);
    if (!search->has_path || rank_of(result) < rank_of(search->best)) {
        search->best = result;
    }
    search->has_path = true;
}

static bool is_done(const struct search *search)
{
    return search->has_path && rank_of(search->best) == 0;
}

/* Whether the authority key identifier, as far as both sides have its parts, names the anchor. */
static bool identifies(X509 *certificate, X509 *anchor)
{
    const ASN1_OCTET_STRING *wanted = openssl.X509_get0_authority_key_id(certificate);
    const ASN1_OCTET_STRING *present = openssl.X509_get0_subject_key_id(anchor);
    const ASN1_INTEGER *serial = openssl.X509_get0_authority_serial(certificate);
    return (wanted == NULL || present == NULL || openssl.ASN1_STRING_cmp(wanted, present) == 0) &&
           (serial == NULL || openssl.X509_get_version(anchor) < X509_VERSION_3 ||
            openssl.ASN1_INTEGER_cmp(serial, openssl.X509_get0_serialNumber(anchor)) == 0);
}

static void try_anchors(struct search *search, int length)
{
    X509 *last = search->path[length - 1];
    STACK_OF(X509) *anchors =
        openssl.X509_STORE_CTX_get1_certs(search->trusted, openssl.X509_get_issuer_name(last));
    assert(length < PATH_MAX_CERTIFICATES);
    for (int i = 0; i < certificates_count(anchors) && !is_done(search); i++) {
        X509 *anchor = certificates_at(anchors, i);
        if (identifies(last, anchor) && certificate_is_signed_by(last, anchor)) {
            search->path[length] = anchor;
            validate(search, length);
        }
    }
    certificates_free(anchors);
    if (!search->has_path && certificate_names_issuer(last, last)) {
        search->best.error = length == 1 ? X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT
                                         : X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN;
    }
}

static bool can_extend(struct search *search, int length, X509 *issuer)
{
    assert(length > 0 && length < PATH_MAX_CERTIFICATES - 1);
    X509 *last = search->path[length - 1];
    for (int i = 0; i < length; i++) {
        if (openssl.X509_cmp(search->path[i], issuer) == 0) {
            return false;
        }
    }
    return certificate_names_issuer(last, issuer) && search->candidates++ < MAX_CANDIDATES &&
           certificate_is_signed_by(last, issuer);
}

static void search_paths(struct search *search)
{
    assert(search->path[0] != NULL && !search->has_path);
    int next[PATH_MAX_CERTIFICATES] = {0}; /* for each length, the next of `others` to try */
    int length = 1;
    try_anchors(search, length);
    while (length > 0 && !is_done(search) && search->candidates < MAX_CANDIDATES) {
        if (length == PATH_MAX_CERTIFICATES - 1 ||
            next[length] == certificates_count(search->others)) {
            length--;
            continue;
        }
        X509 *issuer = certificates_at(search->others, next[length]++);
        if (can_extend(search, length, issuer)) {
            search->path[length++] = issuer;
            next[length] = 0;
            try_anchors(search, length);
        }
    }
}

/* Java ignores the proxy extension of RFC 3820 unless it is critical, but OpenSSL would relax its
 * checks of the issuer. Returns a copy in which that extension is a comment, or null. Only the
 * decoded form changes, so the copy has the same bytes and its signature verifies. */
static X509 *copy_without_proxy_extension(const X509 *leaf)
{
    int at = openssl.X509_get_ext_by_NID(leaf, NID_proxyCertInfo, -1);
    X509 *copy = at < 0 ? NULL : openssl.X509_dup(leaf);
    if (copy != NULL &&
        openssl.X509_EXTENSION_set_object(openssl.X509_get_ext(copy, at),
                                          openssl.OBJ_nid2obj(NID_netscape_comment)) != 1) {
        openssl.X509_free(copy);
        return NULL;
    }
    return copy;
}

struct path_result path_verify(X509_STORE *trusted, X509 *leaf, const STACK_OF(X509) * others,
                               const struct path_rules *rules)
{
    assert(trusted != NULL && leaf != NULL);
    X509 *copy = copy_without_proxy_extension(leaf);
    struct search search = {.trusted = openssl.X509_STORE_CTX_new(),
                            .others = others,
                            .rules = rules,
                            .path = {copy != NULL ? copy : leaf},
                            .best = {X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY, NULL}};
    if (search.trusted == NULL ||
        openssl.X509_STORE_CTX_init(search.trusted, trusted, NULL, NULL) != 1) {
        search.best.error = X509_V_ERR_OUT_OF_MEM;
    } else {
        STACK_OF(X509) *namesakes =
            openssl.X509_STORE_CTX_get1_certs(search.trusted, openssl.X509_get_subject_name(leaf));
        if (certificates_contain(namesakes, leaf)) {
            validate(&search, 0);
        } else {
            search_paths(&search);
        }
        certificates_free(namesakes);
    }
    openssl.X509_STORE_CTX_free(search.trusted);
    openssl.X509_free(copy);
    openssl.ERR_clear_error();
    return search.best;
}
