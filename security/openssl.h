/* OpenSSL, loaded at its first use. Linking it would add milliseconds and 2 MB to every broker and
 * tool, also without TLS. Call its functions through the table, as in openssl.SSL_new(context);
 * its convenience macros cannot be used, because they name functions directly. */
#ifndef OTTLA_SECURITY_OPENSSL_H
#define OTTLA_SECURITY_OPENSSL_H

#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/param_build.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/status.h"
#include "base/view.h"
#include "security/failure.h"

/* clang-format off */
#define OPENSSL_FUNCTIONS(F) \
    F(ASN1_BIT_STRING_free) \
    F(ASN1_BIT_STRING_get_bit) \
    F(ASN1_INTEGER_cmp) \
    F(ASN1_INTEGER_get) \
    F(ASN1_OBJECT_free) \
    F(ASN1_STRING_cmp) \
    F(ASN1_STRING_get0_data) \
    F(ASN1_STRING_length) \
    F(ASN1_STRING_to_UTF8) \
    F(ASN1_TIME_to_tm) \
    F(ASN1_TYPE_unpack_sequence) \
    F(BIO_clear_flags) \
    F(BIO_ctrl) \
    F(BIO_free) \
    F(BIO_get_data) \
    F(BIO_meth_free) \
    F(BIO_meth_new) \
    F(BIO_meth_set_ctrl) \
    F(BIO_meth_set_read) \
    F(BIO_meth_set_write) \
    F(BIO_new) \
    F(BIO_s_mem) \
    F(BIO_set_data) \
    F(BIO_set_flags) \
    F(BIO_set_init) \
    F(BN_bin2bn) \
    F(BN_free) \
    F(BN_num_bits) \
    F(CRYPTO_clear_free) \
    F(CRYPTO_free) \
    F(CRYPTO_memcmp) \
    F(ECDSA_SIG_free) \
    F(ECDSA_SIG_new) \
    F(ECDSA_SIG_set0) \
    F(ERR_clear_error) \
    F(ERR_peek_error) \
    F(ERR_reason_error_string) \
    F(EVP_BytesToKey) \
    F(EVP_CIPHER_CTX_free) \
    F(EVP_CIPHER_CTX_new) \
    F(EVP_CIPHER_fetch) \
    F(EVP_CIPHER_free) \
    F(EVP_CIPHER_get_iv_length) \
    F(EVP_DecodeBlock) \
    F(EVP_DecryptFinal_ex) \
    F(EVP_DecryptInit_ex) \
    F(EVP_DecryptUpdate) \
    F(EVP_Digest) \
    F(EVP_DigestVerify) \
    F(EVP_DigestVerifyInit_ex) \
    F(EVP_MD_CTX_free) \
    F(EVP_MD_CTX_new) \
    F(EVP_MD_fetch) \
    F(EVP_MD_free) \
    F(EVP_PBE_find) \
    F(EVP_PKEY_CTX_free) \
    F(EVP_PKEY_CTX_new_from_name) \
    F(EVP_PKEY_CTX_set_rsa_padding) \
    F(EVP_PKEY_CTX_set_rsa_pss_saltlen) \
    F(EVP_PKEY_free) \
    F(EVP_PKEY_fromdata) \
    F(EVP_PKEY_fromdata_init) \
    F(EVP_PKEY_get_base_id) \
    F(EVP_PKEY_get_bits) \
    F(EVP_PKEY_get_security_bits) \
    F(EVP_des_ede3_cbc) \
    F(EVP_md5) \
    F(EVP_sha1) \
    F(EVP_sha256) \
    F(EVP_sha512) \
    F(GENERAL_NAMES_free) \
    F(GENERAL_NAME_cmp) \
    F(HMAC) \
    F(NAME_CONSTRAINTS_check_CN) \
    F(NAME_CONSTRAINTS_free) \
    F(OBJ_nid2obj) \
    F(OBJ_nid2sn) \
    F(OBJ_obj2nid) \
    F(OBJ_obj2txt) \
    F(OBJ_txt2obj) \
    F(OPENSSL_cipher_name) \
    F(OPENSSL_init_crypto) \
    F(OPENSSL_sk_free) \
    F(OPENSSL_sk_new_null) \
    F(OPENSSL_sk_num) \
    F(OPENSSL_sk_value) \
    F(OSSL_PARAM_BLD_free) \
    F(OSSL_PARAM_BLD_new) \
    F(OSSL_PARAM_BLD_push_BN) \
    F(OSSL_PARAM_BLD_push_octet_string) \
    F(OSSL_PARAM_BLD_push_utf8_string) \
    F(OSSL_PARAM_BLD_to_param) \
    F(OSSL_PARAM_free) \
    F(OSSL_PROVIDER_available) \
    F(OSSL_PROVIDER_try_load) \
    F(PBE2PARAM_free) \
    F(PBE2PARAM_it) \
    F(PBEPARAM_free) \
    F(PBEPARAM_it) \
    F(PBKDF2PARAM_free) \
    F(PBKDF2PARAM_it) \
    F(PEM_write_bio_PrivateKey) \
    F(PEM_write_bio_X509) \
    F(PKCS12_SAFEBAG_free) \
    F(PKCS12_SAFEBAG_get0_attr) \
    F(PKCS12_SAFEBAG_get0_attrs) \
    F(PKCS12_SAFEBAG_get0_p8inf) \
    F(PKCS12_SAFEBAG_get0_pkcs8) \
    F(PKCS12_SAFEBAG_get1_cert) \
    F(PKCS12_SAFEBAG_get_bag_nid) \
    F(PKCS12_SAFEBAG_get_nid) \
    F(PKCS12_free) \
    F(PKCS12_get0_mac) \
    F(PKCS12_mac_present) \
    F(PKCS12_pbe_crypt) \
    F(PKCS12_unpack_authsafes) \
    F(PKCS12_unpack_p7data) \
    F(PKCS12_unpack_p7encdata) \
    F(PKCS12_verify_mac) \
    F(PKCS5_PBKDF2_HMAC) \
    F(PKCS7_free) \
    F(SSL_CIPHER_get_kx_nid) \
    F(SSL_CIPHER_get_name) \
    F(SSL_CTX_add_client_CA) \
    F(SSL_CTX_ctrl) \
    F(SSL_CTX_free) \
    F(SSL_CTX_get_cert_store) \
    F(SSL_CTX_get_ciphers) \
    F(SSL_CTX_get_client_CA_list) \
    F(SSL_CTX_get_security_callback) \
    F(SSL_CTX_new) \
    F(SSL_CTX_set0_security_ex_data) \
    F(SSL_CTX_set_cert_cb) \
    F(SSL_CTX_set_cert_verify_callback) \
    F(SSL_CTX_set_cipher_list) \
    F(SSL_CTX_set_ciphersuites) \
    F(SSL_CTX_set_default_verify_paths) \
    F(SSL_CTX_set_num_tickets) \
    F(SSL_CTX_set_options) \
    F(SSL_CTX_set_security_callback) \
    F(SSL_CTX_set_verify) \
    F(SSL_CTX_use_cert_and_key) \
    F(SSL_ctrl) \
    F(SSL_do_handshake) \
    F(SSL_free) \
    F(SSL_get0_peer_CA_list) \
    F(SSL_get0_peer_certificate) \
    F(SSL_get_ciphers) \
    F(SSL_get_error) \
    F(SSL_get_ex_data) \
    F(SSL_get_ex_data_X509_STORE_CTX_idx) \
    F(SSL_get_pending_cipher) \
    F(SSL_get_servername) \
    F(SSL_get_verify_result) \
    F(SSL_has_pending) \
    F(SSL_is_init_finished) \
    F(SSL_new) \
    F(SSL_read_ex) \
    F(SSL_set_accept_state) \
    F(SSL_set_bio) \
    F(SSL_set_cipher_list) \
    F(SSL_set_connect_state) \
    F(SSL_set_ex_data) \
    F(SSL_shutdown) \
    F(SSL_use_cert_and_key) \
    F(SSL_write_ex) \
    F(TLS_method) \
    F(X509_EXTENSION_get_critical) \
    F(X509_EXTENSION_get_object) \
    F(X509_EXTENSION_set_object) \
    F(X509_NAME_ENTRY_get_data) \
    F(X509_NAME_ENTRY_get_object) \
    F(X509_NAME_ENTRY_set) \
    F(X509_NAME_cmp) \
    F(X509_NAME_entry_count) \
    F(X509_NAME_get_entry) \
    F(X509_SIG_free) \
    F(X509_SIG_get0) \
    F(X509_STORE_CTX_free) \
    F(X509_STORE_CTX_get0_cert) \
    F(X509_STORE_CTX_get0_param) \
    F(X509_STORE_CTX_get0_untrusted) \
    F(X509_STORE_CTX_get1_certs) \
    F(X509_STORE_CTX_get_error) \
    F(X509_STORE_CTX_get_error_depth) \
    F(X509_STORE_CTX_get_ex_data) \
    F(X509_STORE_CTX_init) \
    F(X509_STORE_CTX_new) \
    F(X509_STORE_CTX_set0_verified_chain) \
    F(X509_STORE_CTX_set_error) \
    F(X509_STORE_CTX_set_ex_data) \
    F(X509_STORE_CTX_set_flags) \
    F(X509_STORE_CTX_set_verify_cb) \
    F(X509_STORE_add_cert) \
    F(X509_STORE_get1_all_certs) \
    F(X509_VERIFY_PARAM_add0_policy) \
    F(X509_add_cert) \
    F(X509_check_private_key) \
    F(X509_cmp) \
    F(X509_cmp_current_time) \
    F(X509_dup) \
    F(X509_free) \
    F(X509_get0_authority_key_id) \
    F(X509_get0_authority_serial) \
    F(X509_get0_notAfter) \
    F(X509_get0_notBefore) \
    F(X509_get0_pubkey) \
    F(X509_get0_serialNumber) \
    F(X509_get0_subject_key_id) \
    F(X509_get_ext) \
    F(X509_get_ext_by_NID) \
    F(X509_get_ext_count) \
    F(X509_get_ext_d2i) \
    F(X509_get_extended_key_usage) \
    F(X509_get_extension_flags) \
    F(X509_get_issuer_name) \
    F(X509_get_key_usage) \
    F(X509_get_signature_info) \
    F(X509_get_subject_name) \
    F(X509_get_version) \
    F(X509_subject_name_hash) \
    F(X509_verify) \
    F(X509_verify_cert) \
    F(X509_verify_cert_error_string) \
    F(X509at_get_attr_by_OBJ) \
    F(d2i_AutoPrivateKey) \
    F(d2i_PKCS12) \
    F(d2i_X509) \
    F(d2i_X509_SIG) \
    F(i2d_ASN1_PRINTABLE) \
    F(i2d_ECDSA_SIG) \
    F(i2d_PKCS8_PRIV_KEY_INFO) \
    F(i2d_X509) \
    F(i2d_X509_NAME) \
    F(i2d_X509_SIG)
/* clang-format on */

#define OPENSSL_FIELD(name) __typeof__(name) *(name);

struct openssl_table {
    OPENSSL_FUNCTIONS(OPENSSL_FIELD)
};

/* Filled by openssl_load, and constant afterwards. */
extern struct openssl_table openssl;

/* Loads the library unless that is done; it stays loaded. Safe from every thread. */
MUST_USE bool openssl_load(struct security_failure *failure);

/* The reason of the thread's oldest OpenSSL error, as static text. Clears the errors. */
const char *openssl_reason(void);

/* Borrowed from the string. */
struct view openssl_bytes(const ASN1_STRING *string);

#endif
