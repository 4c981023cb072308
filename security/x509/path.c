/* A depth-first search over issuers whose signatures verify; each complete path is then validated.
 * As in Java, a trust anchor is only a name and a key: its dates and constraints do not bind, so
 * breaking them counts as a weakness. */
#include "security/x509/path.h"

#include <assert.h>

#include "security/x509/certificates.h"
#include "security/x509/names.h"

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

/* The first error stays. */
static void reject(struct path_result *result, int error)
{
    result->error = result->error == X509_V_OK ? error : result->error;
}

static void tolerate(const struct search *search, struct path_result *result, int error,
                     const char *weakness)
{
    assert(weakness != NULL);
    if (!search->rules->allows_weak) {
        reject(result, error);
    } else if (error != X509_V_OK && result->weakness == NULL) {
        result->weakness = weakness;
    }
}

static void apply_grade(const struct search *search, struct path_result *result, struct grade grade,
                        int error)
{
    assert(error != X509_V_OK);
    if (grade.strength == STRENGTH_BROKEN) {
        reject(result, error);
    } else if (grade.strength == STRENGTH_WEAK) {
        tolerate(search, result, error, grade.text);
    }
}

static bool is_self_issued(const X509 *certificate)
{
    return certificate_names_issuer(certificate, certificate);
}

static bool knows_critical_extensions(const X509 *certificate)
{
    static const int known[] = {
        NID_key_usage,         NID_ext_key_usage,      NID_subject_alt_name,
        NID_basic_constraints, NID_name_constraints,   NID_certificate_policies,
        NID_policy_mappings,   NID_policy_constraints, NID_inhibit_any_policy};
    bool is_known = true;
    for (int i = 0; i < openssl.X509_get_ext_count(certificate) && is_known; i++) {
        X509_EXTENSION *extension = openssl.X509_get_ext(certificate, i);
        int id = openssl.OBJ_obj2nid(openssl.X509_EXTENSION_get_object(extension));
        is_known = openssl.X509_EXTENSION_get_critical(extension) == 0;
        for (size_t j = 0; j < sizeof known / sizeof *known; j++) {
            is_known |= id == known[j];
        }
    }
    return is_known;
}

/* For every certificate of a path but its anchor. */
static void check_issued(const struct search *search, X509 *certificate, struct path_result *result)
{
    struct grade signature = certificate_grade_signature(certificate);
    if (search->rules->rejects_sha1 && signature.strength == STRENGTH_WEAK) {
        signature.strength = STRENGTH_BROKEN;
    }
    reject(result, certificate_check_dates(certificate));
    apply_grade(search, result, signature, X509_V_ERR_CA_MD_TOO_WEAK);
    if ((openssl.X509_get_extension_flags(certificate) & EXFLAG_INVALID) != 0) {
        reject(result, X509_V_ERR_INVALID_EXTENSION);
    }
    if (!knows_critical_extensions(certificate)) {
        reject(result, X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION);
    }
}

/* Whether the certificates below path[at] obey its path length and name constraints. */
static int check_constraints(const struct search *search, int at)
{
    long max_length = openssl.X509_get_pathlen(search->path[at]);
    long length = 0;
    int error = X509_V_OK;
    assert(at > 0);
    for (int i = 0; i < at && error == X509_V_OK; i++) {
        if (i == 0 || !is_self_issued(search->path[i])) {
            length += i > 0;
            error = names_check_constraints(search->path[i], i == 0, search->path[at]);
        }
    }
    return max_length >= 0 && length > max_length ? X509_V_ERR_PATH_LENGTH_EXCEEDED : error;
}

/* Version 1 has no extensions: it may be the anchor, or a self-issued certificate right below. */
static void check_authority(const struct search *search, int at, int anchor_at,
                            struct path_result *result)
{
    X509 *authority = search->path[at];
    assert(at > 0 && at <= anchor_at);
    bool is_authority = openssl.X509_get_version(authority) < X509_VERSION_3
                            ? at == anchor_at || (at == anchor_at - 1 && is_self_issued(authority))
                            : (openssl.X509_get_extension_flags(authority) & EXFLAG_CA) != 0;
    if (!is_authority) {
        reject(result, X509_V_ERR_INVALID_CA);
    }
    if ((openssl.X509_get_key_usage(authority) & KU_KEY_CERT_SIGN) == 0) {
        reject(result, X509_V_ERR_KEYUSAGE_NO_CERTSIGN);
    }
    apply_grade(search, result, certificate_grade_key(authority), X509_V_ERR_CA_KEY_TOO_SMALL);
    if (at < anchor_at) {
        reject(result, check_constraints(search, at));
    } else {
        tolerate(search, result, check_constraints(search, at),
                 "a name or length that the trusted certificate forbids");
    }
}

/* Policies decide something only where a certificate requires an explicit one. */
static int check_policies(const struct search *search, int anchor_at)
{
    assert(anchor_at < PATH_MAX_CERTIFICATES);
    bool has_constraints = false;
    for (int i = 0; i < anchor_at; i++) {
        has_constraints |=
            openssl.X509_get_ext_by_NID(search->path[i], NID_policy_constraints, -1) >= 0;
    }
    if (!has_constraints) {
        return X509_V_OK;
    }
    STACK_OF(X509) *path = NULL;
    for (int i = 0; i <= anchor_at; i++) {
        certificates_add(&path, search->path[i]);
    }
    OPENSSL_STACK *accepted = openssl.OPENSSL_sk_new_null();
    X509_POLICY_TREE *tree = NULL;
    int is_explicit = 0;
    bool is_valid =
        accepted != NULL &&
        openssl.OPENSSL_sk_push(accepted, openssl.OBJ_nid2obj(NID_any_policy)) > 0 &&
        openssl.X509_policy_check(&tree, &is_explicit, path, (STACK_OF(ASN1_OBJECT) *)accepted,
                                  0) == X509_PCY_TREE_VALID;
    openssl.X509_policy_tree_free(tree);
    openssl.OPENSSL_sk_free(accepted);
    certificates_free(path);
    return is_valid ? X509_V_OK : X509_V_ERR_NO_EXPLICIT_POLICY;
}

static int rank_of(struct path_result result)
{
    return result.error != X509_V_OK ? 2 : result.weakness != NULL;
}

/* Validates path[0] to path[anchor_at], and keeps the result if it is the best so far. */
static void validate(struct search *search, int anchor_at)
{
    const struct path_rules *rules = search->rules;
    struct path_result result = {X509_V_OK, NULL};
    assert(anchor_at < PATH_MAX_CERTIFICATES);
    for (int i = 0; i < anchor_at; i++) {
        check_issued(search, search->path[i], &result);
        check_authority(search, i + 1, anchor_at, &result);
    }
    reject(&result, check_policies(search, anchor_at));
    apply_grade(search, &result, certificate_grade_key(search->path[0]),
                X509_V_ERR_EE_KEY_TOO_SMALL);
    tolerate(search, &result, certificate_check_dates(search->path[anchor_at]),
             "a trusted certificate that has expired or is not yet valid");
    bool has_purpose = certificate_allows_use(search->path[0], rules->is_server, rules->key_usage);
    if (!has_purpose && anchor_at > 0) {
        reject(&result, X509_V_ERR_INVALID_PURPOSE);
    } else if (!has_purpose) {
        tolerate(search, &result, X509_V_ERR_INVALID_PURPOSE,
                 "a trusted certificate that is meant for another use");
    }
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
    if (!search->has_path && is_self_issued(last)) {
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

struct path_result path_verify(X509_STORE *trusted, X509 *leaf, const STACK_OF(X509) * others,
                               const struct path_rules *rules)
{
    struct search search = {.trusted = openssl.X509_STORE_CTX_new(),
                            .others = others,
                            .rules = rules,
                            .path = {leaf},
                            .best = {X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY, NULL}};
    assert(trusted != NULL && leaf != NULL);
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
    openssl.ERR_clear_error();
    return search.best;
}
