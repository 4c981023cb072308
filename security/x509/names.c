/* Unlike OpenSSL, Java takes a wildcard in any label but the last, also before a single label, and
 * falls back only to the last common name. */
#include "security/x509/names.h"

#include <arpa/inet.h>
#include <assert.h>
#include <ctype.h>

static GENERAL_NAMES *alternative_names(const X509 *certificate)
{
    assert(certificate != NULL);
    return openssl.X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
}

/* Null past the end, and for a null list. */
static GENERAL_NAME *name_at(const GENERAL_NAMES *names, int index)
{
    return openssl.OPENSSL_sk_value((const OPENSSL_STACK *)names, index);
}

static bool has_dns_name(const GENERAL_NAMES *names)
{
    for (int i = 0; name_at(names, i) != NULL; i++) {
        if (name_at(names, i)->type == GEN_DNS) {
            return true;
        }
    }
    return false;
}

/* The last common name in UTF-8, or the null view. *text is to be released with CRYPTO_free. */
static struct view common_name(const X509 *certificate, uint8_t **text)
{
    assert(*text == NULL);
    const X509_NAME *subject = openssl.X509_get_subject_name(certificate);
    for (int i = openssl.X509_NAME_entry_count(subject) - 1; i >= 0; i--) {
        const X509_NAME_ENTRY *entry = openssl.X509_NAME_get_entry(subject, i);
        if (openssl.OBJ_obj2nid(openssl.X509_NAME_ENTRY_get_object(entry)) == NID_commonName) {
            int length = openssl.ASN1_STRING_to_UTF8(text, openssl.X509_NAME_ENTRY_get_data(entry));
            return length >= 0 ? (struct view){*text, (size_t)length} : VIEW_NULL;
        }
    }
    return VIEW_NULL;
}

/* A wildcard stands for any characters within one label. */
static bool matches(struct view pattern, struct view host)
{
    assert(host.length > 0);
    size_t at = 0;
    size_t after_wildcard = 0; /* in the pattern; 0: the label has had none */
    size_t wildcard_end = 0;   /* in the host */
    for (size_t i = 0; i < host.length;) {
        if (at < pattern.length && pattern.data[at] == '*') {
            after_wildcard = ++at;
            wildcard_end = i;
        } else if (at < pattern.length && tolower(pattern.data[at]) == tolower(host.data[i])) {
            after_wildcard = host.data[i] == '.' ? 0 : after_wildcard;
            at++;
            i++;
        } else if (after_wildcard > 0 && host.data[wildcard_end] != '.') {
            at = after_wildcard;
            i = ++wildcard_end;
        } else {
            return false;
        }
    }
    assert(at <= pattern.length);
    return at == pattern.length;
}

bool names_pattern_covers(struct view pattern, struct view host)
{
    assert(pattern.data != NULL && host.data != NULL);
    for (size_t i = pattern.length; i > 0 && pattern.data[i - 1] != '.'; i--) {
        if (pattern.data[i - 1] == '*') {
            return false;
        }
    }
    host.length -= host.length > 0 && host.data[host.length - 1] == '.';
    return host.length > 0 && host.data[0] != '.' && matches(pattern, host);
}

int names_check_host(const X509 *certificate, const char *host)
{
    uint8_t bytes[sizeof(struct in6_addr)];
    struct view address = {bytes, inet_pton(AF_INET, host, bytes) == 1    ? sizeof(struct in_addr)
                                  : inet_pton(AF_INET6, host, bytes) == 1 ? sizeof bytes
                                                                          : 0};
    GENERAL_NAMES *names = alternative_names(certificate);
    bool is_covered = false;
    for (int i = 0; name_at(names, i) != NULL && !is_covered; i++) {
        const GENERAL_NAME *name = name_at(names, i);
        is_covered =
            address.length > 0
                ? name->type == GEN_IPADD && view_equal(openssl_bytes(name->d.ip), address)
                : name->type == GEN_DNS &&
                      names_pattern_covers(openssl_bytes(name->d.dNSName), view_text(host));
    }
    if (address.length == 0 && !has_dns_name(names)) {
        uint8_t *text = NULL;
        struct view name = common_name(certificate, &text);
        is_covered = name.data != NULL && names_pattern_covers(name, view_text(host));
        openssl.CRYPTO_free(text, __FILE__, __LINE__);
    }
    openssl.GENERAL_NAMES_free(names);
    if (is_covered) {
        return X509_V_OK;
    }
    return address.length > 0 ? X509_V_ERR_IP_ADDRESS_MISMATCH : X509_V_ERR_HOSTNAME_MISMATCH;
}

static bool is_single_label(struct view name)
{
    bool is_label = name.length > 0 && isalnum(name.data[0]);
    for (size_t i = 0; i < name.length && is_label; i++) {
        is_label = isalnum(name.data[i]) || name.data[i] == '-';
    }
    return is_label;
}

/* Counts the DNS names among the subtrees, and sets *has_label if one of them is the label. */
static int find_label(const STACK_OF(GENERAL_SUBTREE) * subtrees, struct view label,
                      bool *has_label)
{
    int count = 0;
    assert(!*has_label);
    for (int i = 0; i < openssl.OPENSSL_sk_num((const OPENSSL_STACK *)subtrees); i++) {
        const GENERAL_SUBTREE *tree = openssl.OPENSSL_sk_value((const OPENSSL_STACK *)subtrees, i);
        if (tree->base->type == GEN_DNS) {
            count++;
            *has_label |= names_pattern_covers(openssl_bytes(tree->base->d.dNSName), label);
        }
    }
    return count;
}

/* OpenSSL takes a common name for a DNS name only if it has a dot; Java needs none. */
static int check_common_name(X509 *certificate, NAME_CONSTRAINTS *constraints)
{
    uint8_t *text = NULL;
    struct view name = common_name(certificate, &text);
    int error = openssl.NAME_CONSTRAINTS_check_CN(certificate, constraints);
    if (error == X509_V_OK && is_single_label(name)) {
        bool is_permitted = false;
        bool is_excluded = false;
        find_label(constraints->excludedSubtrees, name, &is_excluded);
        if (find_label(constraints->permittedSubtrees, name, &is_permitted) > 0 && !is_permitted) {
            error = X509_V_ERR_PERMITTED_VIOLATION;
        }
        error = is_excluded ? X509_V_ERR_EXCLUDED_VIOLATION : error;
    }
    openssl.CRYPTO_free(text, __FILE__, __LINE__);
    return error;
}

int names_check_common_name(X509 *leaf, const X509 *authority)
{
    NAME_CONSTRAINTS *constraints =
        openssl.X509_get_ext_d2i(authority, NID_name_constraints, NULL, NULL);
    if (constraints == NULL) {
        return X509_V_OK;
    }
    GENERAL_NAMES *names = alternative_names(leaf);
    int error = has_dns_name(names) ? X509_V_OK : check_common_name(leaf, constraints);
    openssl.GENERAL_NAMES_free(names);
    openssl.NAME_CONSTRAINTS_free(constraints);
    return error;
}

bool names_are_kept(const X509 *previous, const X509 *next)
{
    GENERAL_NAMES *needed = alternative_names(previous);
    GENERAL_NAMES *present = alternative_names(next);
    bool is_kept = true;
    for (int i = 0; name_at(needed, i) != NULL && is_kept; i++) {
        is_kept = false;
        for (int j = 0; name_at(present, j) != NULL && !is_kept; j++) {
            is_kept = openssl.GENERAL_NAME_cmp(name_at(needed, i), name_at(present, j)) == 0;
        }
    }
    openssl.GENERAL_NAMES_free(needed);
    openssl.GENERAL_NAMES_free(present);
    return is_kept;
}
