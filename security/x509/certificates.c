/* The limits of strength are those of jdk.certpath.disabledAlgorithms in Java 17. */
#include "security/x509/certificates.h"

#include <assert.h>
#include <stdlib.h>

enum { GOOD_SECURITY_BITS = 112, MIN_MODULUS_BITS = 1024, MIN_CURVE_BITS = 224 };

void certificates_add(STACK_OF(X509) * *list, X509 *certificate)
{
    assert(certificate != NULL);
    if (*list == NULL) {
        *list = (STACK_OF(X509) *)openssl.OPENSSL_sk_new_null();
    }
    if (openssl.X509_add_cert(*list, certificate, X509_ADD_FLAG_UP_REF) != 1) {
        abort(); /* out of memory, as in base/memory.h */
    }
}

int certificates_count(const STACK_OF(X509) * list)
{
    return list != NULL ? openssl.OPENSSL_sk_num((const OPENSSL_STACK *)list) : 0;
}

X509 *certificates_at(const STACK_OF(X509) * list, int index)
{
    assert(index >= 0 && index < certificates_count(list));
    return openssl.OPENSSL_sk_value((const OPENSSL_STACK *)list, index);
}

bool certificates_contain(const STACK_OF(X509) * list, const X509 *certificate)
{
    for (int i = 0; i < certificates_count(list); i++) {
        if (openssl.X509_cmp(certificates_at(list, i), certificate) == 0) {
            return true;
        }
    }
    return false;
}

void certificates_free(STACK_OF(X509) * list)
{
    for (int i = 0; i < certificates_count(list); i++) {
        openssl.X509_free(certificates_at(list, i));
    }
    if (list != NULL) {
        openssl.OPENSSL_sk_free((OPENSSL_STACK *)list);
    }
}

bool certificate_names_issuer(const X509 *certificate, const X509 *issuer)
{
    assert(certificate != NULL && issuer != NULL);
    return openssl.X509_NAME_cmp(openssl.X509_get_issuer_name(certificate),
                                 openssl.X509_get_subject_name(issuer)) == 0;
}

bool certificate_is_signed_by(X509 *certificate, const X509 *issuer)
{
    if (!certificate_names_issuer(certificate, issuer)) {
        return false;
    }
    EVP_PKEY *key = openssl.X509_get0_pubkey(issuer);
    bool is_signed = key != NULL && openssl.X509_verify(certificate, key) == 1;
    openssl.ERR_clear_error();
    return is_signed;
}

/* The comparison returns 0 for a malformed time. */
int64_t certificate_end_ms(const X509 *certificate)
{
    struct tm end;
    assert(certificate != NULL);
    return openssl.ASN1_TIME_to_tm(openssl.X509_get0_notAfter(certificate), &end) == 1
               ? (int64_t)timegm(&end) * 1000
               : 0;
}

int certificate_check_dates(const X509 *certificate)
{
    if (openssl.X509_cmp_current_time(openssl.X509_get0_notBefore(certificate)) >= 0) {
        return X509_V_ERR_CERT_NOT_YET_VALID;
    }
    return openssl.X509_cmp_current_time(openssl.X509_get0_notAfter(certificate)) > 0
               ? X509_V_OK
               : X509_V_ERR_CERT_HAS_EXPIRED;
}

/* OpenSSL reports all bits for a missing extension, and none for a malformed certificate. */
bool certificate_allows_use(X509 *certificate, bool is_server, uint32_t key_usage)
{
    uint32_t purposes = XKU_ANYEKU | (is_server ? XKU_SSL_SERVER | XKU_SGC : XKU_SSL_CLIENT);
    ASN1_BIT_STRING *netscape =
        openssl.X509_get_ext_d2i(certificate, NID_netscape_cert_type, NULL, NULL);
    assert(key_usage != 0);
    bool is_allowed =
        (openssl.X509_get_key_usage(certificate) & key_usage) != 0 &&
        (openssl.X509_get_extended_key_usage(certificate) & purposes) != 0 &&
        (netscape == NULL || openssl.ASN1_BIT_STRING_get_bit(netscape, is_server ? 1 : 0) == 1);
    openssl.ASN1_BIT_STRING_free(netscape);
    return is_allowed;
}

struct grade certificate_grade_key(const X509 *certificate)
{
    const EVP_PKEY *key = openssl.X509_get0_pubkey(certificate);
    if (key == NULL) {
        return (struct grade){STRENGTH_BROKEN, "a key of an unknown type"};
    }
    int type = openssl.EVP_PKEY_get_base_id(key);
    int bits = openssl.EVP_PKEY_get_bits(key);
    bool has_modulus = type == EVP_PKEY_RSA || type == EVP_PKEY_RSA_PSS || type == EVP_PKEY_DSA;
    if (bits < (has_modulus ? MIN_MODULUS_BITS : MIN_CURVE_BITS)) {
        return (struct grade){STRENGTH_BROKEN, has_modulus ? "a key of fewer than 1024 bits"
                                                           : "a key of fewer than 224 bits"};
    }
    if (type == EVP_PKEY_DSA) {
        return (struct grade){STRENGTH_WEAK, "a DSA key"};
    }
    return has_modulus && openssl.EVP_PKEY_get_security_bits(key) < GOOD_SECURITY_BITS
               ? (struct grade){STRENGTH_WEAK, "an RSA key of fewer than 2048 bits"}
               : (struct grade){STRENGTH_GOOD, NULL};
}

struct grade certificate_grade_signature(X509 *certificate)
{
    int digest = NID_undef;
    int bits = 0;
    bool is_known = openssl.X509_get_signature_info(certificate, &digest, NULL, &bits, NULL) == 1;
    if (is_known && bits >= GOOD_SECURITY_BITS) {
        return (struct grade){STRENGTH_GOOD, NULL};
    }
    if (digest == NID_sha1) {
        return (struct grade){STRENGTH_WEAK, "a SHA-1 signature"};
    }
    return (struct grade){STRENGTH_BROKEN,
                          digest == NID_md5 ? "an MD5 signature" : "an unsupported signature"};
}
