/* X509_verify_cert checks signatures, dates, extensions, constraints and policies. judge_error
 * lists the errors that Java does not have, and the check_ functions add those that only Java has.
 * In Java a trust anchor's dates and constraints do not bind, so breaking them is a weakness. */
#include "security/x509/validation.h"

#include <assert.h>

#include "security/x509/certificates.h"
#include "security/x509/names.h"

static const char ANCHOR_DATES[] = "a trusted certificate that has expired or is not yet valid";
static const char ANCHOR_CONSTRAINTS[] = "a name or length that the trusted certificate forbids";

struct validation {
    X509 *const *path;
    int anchor_at;
    const struct path_rules *rules;
    struct path_result result;
};

/* One call of X509_verify_cert. */
struct pass {
    struct validation *validation;
    STACK_OF(X509) * chain; /* null once OpenSSL owns it */
    int next_depth;         /* OpenSSL confirms the certificates from the top to the leaf */
    int name_error;         /* of any authority's name constraints */
};

/* The first error stays. With a `weakness`, it is an error only if the rules allow none. */
static void report(struct validation *validation, int error, const char *weakness)
{
    struct path_result *result = &validation->result;
    if (weakness == NULL || !validation->rules->allows_weak) {
        result->error = result->error == X509_V_OK ? error : result->error;
    } else if (error != X509_V_OK && result->weakness == NULL) {
        result->weakness = weakness;
    }
}

/* Version 1 has no extensions: it may be the anchor, or a self-issued certificate right below. */
static bool is_version_1_authority(const struct validation *validation, int at)
{
    const X509 *authority = validation->path[at];
    return openssl.X509_get_version(authority) < X509_VERSION_3 &&
           at >= validation->anchor_at - certificate_names_issuer(authority, authority);
}

static void judge_error(struct pass *pass, int error, int depth)
{
    struct validation *validation = pass->validation;
    bool is_anchor = depth == validation->anchor_at;
    switch (error) {
    case X509_V_ERR_CERT_NOT_YET_VALID:
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_ERROR_IN_CERT_NOT_BEFORE_FIELD:
    case X509_V_ERR_ERROR_IN_CERT_NOT_AFTER_FIELD:
        report(validation, error, is_anchor ? ANCHOR_DATES : NULL);
        break;
    case X509_V_ERR_PATH_LENGTH_EXCEEDED:
        report(validation, error, is_anchor ? ANCHOR_CONSTRAINTS : NULL);
        break;
    case X509_V_ERR_PERMITTED_VIOLATION:
    case X509_V_ERR_EXCLUDED_VIOLATION:
    case X509_V_ERR_SUBTREE_MINMAX:
    case X509_V_ERR_UNSUPPORTED_CONSTRAINT_TYPE:
    case X509_V_ERR_UNSUPPORTED_CONSTRAINT_SYNTAX:
    case X509_V_ERR_UNSUPPORTED_NAME_SYNTAX:
        pass->name_error = error;
        break;
    case X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION:
        report(validation, is_anchor ? X509_V_OK : error, NULL);
        break;
    case X509_V_ERR_INVALID_CA:
        report(validation, is_version_1_authority(validation, depth) ? X509_V_OK : error, NULL);
        break;
    case X509_V_ERR_UNNESTED_RESOURCE: /* Java does not read the extensions of RFC 3779 */
        break;
    default:
        report(validation, error, NULL);
    }
}

/* OpenSSL's builder cannot follow every path: it takes a certificate with its issuer's subject and
 * no key identifiers for self-signed. So it gets only the leaf, and the path when it gives up. */
static int on_verify(int is_ok, X509_STORE_CTX *context)
{
    struct pass *pass = openssl.X509_STORE_CTX_get_ex_data(context, 0);
    int error = openssl.X509_STORE_CTX_get_error(context);
    int depth = openssl.X509_STORE_CTX_get_error_depth(context);
    if (is_ok) {
        pass->next_depth -= depth == pass->next_depth;
    } else if (pass->chain != NULL && (error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
                                       error == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT)) {
        openssl.X509_STORE_CTX_set0_verified_chain(context, pass->chain);
        openssl.X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN);
        pass->chain = NULL;
    } else {
        judge_error(pass, error, depth);
    }
    return pass->validation->result.error == X509_V_OK;
}

/* Verifies path[0] to path[top]. Returns an error of name constraints, and reports all others. */
static int verify(struct validation *validation, int top)
{
    X509 *const *path = validation->path;
    struct pass pass = {.validation = validation, .next_depth = top};
    X509_STORE_CTX *context = openssl.X509_STORE_CTX_new();
    unsigned long flags = 0;
    assert(top > 0 && top <= validation->anchor_at);
    for (int i = 0; i <= top; i++) {
        certificates_add(&pass.chain, path[i]);
        /* This decodes the extensions, which OpenSSL's checks expect of its builder. */
        if ((openssl.X509_get_extension_flags(path[i]) & EXFLAG_INVALID) != 0) {
            report(validation, X509_V_ERR_INVALID_EXTENSION, NULL);
        }
        /* Policies decide something only where a certificate requires an explicit one. */
        if (i < top && openssl.X509_get_ext_by_NID(path[i], NID_policy_constraints, -1) >= 0) {
            flags = X509_V_FLAG_POLICY_CHECK;
        }
    }
    if (context == NULL || openssl.X509_STORE_CTX_init(context, NULL, path[0], NULL) != 1 ||
        openssl.X509_STORE_CTX_set_ex_data(context, 0, &pass) != 1 ||
        openssl.X509_VERIFY_PARAM_add0_policy(openssl.X509_STORE_CTX_get0_param(context),
                                              openssl.OBJ_nid2obj(NID_any_policy)) != 1) {
        report(validation, X509_V_ERR_OUT_OF_MEM, NULL);
    } else {
        openssl.X509_STORE_CTX_set_flags(context, flags);
        openssl.X509_STORE_CTX_set_verify_cb(context, on_verify);
        if (openssl.X509_verify_cert(context) != 1 || pass.next_depth >= 0) {
            report(validation, X509_V_ERR_UNSPECIFIED, NULL);
        }
    }
    openssl.X509_STORE_CTX_free(context);
    certificates_free(pass.chain);
    return pass.name_error;
}

/* Java's limits are none of OpenSSL's security levels. */
static void check_grade(struct validation *validation, struct grade grade, int error)
{
    if (grade.strength != STRENGTH_GOOD) {
        report(validation, error, grade.strength == STRENGTH_WEAK ? grade.text : NULL);
    }
}

/* Java knows fewer critical extensions than OpenSSL. */
static void check_issued(struct validation *validation, X509 *certificate)
{
    static const int known[] = {
        NID_key_usage,         NID_ext_key_usage,      NID_subject_alt_name,
        NID_basic_constraints, NID_name_constraints,   NID_certificate_policies,
        NID_policy_mappings,   NID_policy_constraints, NID_inhibit_any_policy};
    for (int i = 0; i < openssl.X509_get_ext_count(certificate); i++) {
        X509_EXTENSION *extension = openssl.X509_get_ext(certificate, i);
        int id = openssl.OBJ_obj2nid(openssl.X509_EXTENSION_get_object(extension));
        bool is_known = openssl.X509_EXTENSION_get_critical(extension) == 0;
        for (size_t j = 0; j < sizeof known / sizeof *known; j++) {
            is_known |= id == known[j];
        }
        report(validation, is_known ? X509_V_OK : X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION, NULL);
    }
    struct grade signature = certificate_grade_signature(certificate);
    if (validation->rules->rejects_sha1 && signature.strength == STRENGTH_WEAK) {
        signature.strength = STRENGTH_BROKEN;
    }
    check_grade(validation, signature, X509_V_ERR_CA_MD_TOO_WEAK);
}

/* OpenSSL also takes an anchor without basic constraints, and extensions before version 3. */
static void check_authority(struct validation *validation, int at)
{
    X509 *authority = validation->path[at];
    if (!is_version_1_authority(validation, at) &&
        (openssl.X509_get_version(authority) < X509_VERSION_3 ||
         (openssl.X509_get_extension_flags(authority) & EXFLAG_CA) == 0)) {
        report(validation, X509_V_ERR_INVALID_CA, NULL);
    }
    check_grade(validation, certificate_grade_key(authority), X509_V_ERR_CA_KEY_TOO_SMALL);
    report(validation, names_check_common_name(validation->path[0], authority),
           at == validation->anchor_at ? ANCHOR_CONSTRAINTS : NULL);
}

/* OpenSSL's purposes would bind the authorities too, and take any of several key usages. */
static void check_leaf(struct validation *validation, X509 *leaf)
{
    const char *weakness = "a trusted certificate that is meant for another use";
    check_grade(validation, certificate_grade_key(leaf), X509_V_ERR_EE_KEY_TOO_SMALL);
    if (!certificate_allows_use(leaf, validation->rules->is_server, validation->rules->key_usage)) {
        report(validation, X509_V_ERR_INVALID_PURPOSE,
               validation->anchor_at == 0 ? weakness : NULL);
    }
}

struct path_result validation_run(X509 *const *path, int anchor_at, const struct path_rules *rules)
{
    struct validation validation = {path, anchor_at, rules, {X509_V_OK, NULL}};
    if (anchor_at == 0) {
        report(&validation, certificate_check_dates(path[0]), ANCHOR_DATES);
    } else {
        /* OpenSSL does not say whose name constraints are broken: ask again without the anchor. */
        int name_error = verify(&validation, anchor_at);
        if (name_error != X509_V_OK && anchor_at > 1) {
            report(&validation, verify(&validation, anchor_at - 1), NULL);
        }
        report(&validation, name_error, ANCHOR_CONSTRAINTS);
    }
    for (int i = 0; i < anchor_at; i++) {
        check_issued(&validation, path[i]);
        check_authority(&validation, i + 1);
    }
    check_leaf(&validation, path[0]);
    return validation.result;
}
