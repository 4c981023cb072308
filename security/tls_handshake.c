/* The decisions during a handshake: which key to present, and whether to trust the peer. */
#include <assert.h>

#include "base/log.h"
#include "security/stores/key_choice.h"
#include "security/subject.h"
#include "security/tls_setup.h"
#include "security/x509/names.h"
#include "security/x509/path.h"

/* Each subject is logged at most once for a setup, and at most TLS_WARNED_PEERS are. */
static void warn_of_peer(struct tls_setup *setup, X509 *certificate, const char *weakness)
{
    unsigned long slot = openssl.X509_subject_name_hash(certificate) % TLS_WARNED_PEERS;
    assert(setup->allows_weak);
    if (atomic_exchange(&setup->warned[slot], true)) {
        return;
    }
    struct buffer subject = {0};
    subject_write(openssl.X509_get_subject_name(certificate), &subject);
    log_warn("security",
             "The certificate chain of the %s %.*s is weak: it has %s. It is accepted, as in Java; "
             "%s=false rejects it.",
             setup->is_server ? "client" : "server", VIEW_PRINT(buffer_view(&subject)), weakness,
             tls_key_name(TLS_ALLOW_WEAK));
    buffer_free(&subject);
}

static int verify_peer(X509_STORE_CTX *check, void *argument)
{
    struct tls_setup *setup = argument;
    const SSL *ssl =
        openssl.X509_STORE_CTX_get_ex_data(check, openssl.SSL_get_ex_data_X509_STORE_CTX_idx());
    const SSL_CIPHER *suite = openssl.SSL_get_pending_cipher(ssl);
    const char *host = openssl.SSL_get_ex_data(ssl, 0);
    X509 *leaf = openssl.X509_STORE_CTX_get0_cert(check);
    bool decrypts =
        !setup->is_server && suite != NULL && openssl.SSL_CIPHER_get_kx_nid(suite) == NID_kx_rsa;
    /* Java rejects SHA-1 for servers under the public authorities. */
    const struct path_rules rules = {.is_server = !setup->is_server,
                                     .key_usage =
                                         decrypts ? KU_KEY_ENCIPHERMENT : KU_DIGITAL_SIGNATURE,
                                     .allows_weak = setup->allows_weak,
                                     .rejects_sha1 = !setup->is_server && !setup->has_trust_store};
    assert(leaf != NULL && (host == NULL || !setup->is_server));
    struct path_result result = path_verify(openssl.SSL_CTX_get_cert_store(setup->ssl), leaf,
                                            openssl.X509_STORE_CTX_get0_untrusted(check), &rules);
    if (result.error == X509_V_OK && host != NULL) {
        result.error = names_check_host(leaf, host);
    }
    if (result.error == X509_V_OK && result.weakness != NULL) {
        warn_of_peer(setup, leaf, result.weakness);
    }
    openssl.ERR_clear_error();
    openssl.X509_STORE_CTX_set_error(check, result.error);
    return result.error == X509_V_OK;
}

static bool use_key(SSL *ssl, const struct key_entry *entry)
{
    assert(entry->key != NULL && entry->certificate != NULL);
    openssl.ERR_clear_error();
    return openssl.SSL_use_cert_and_key(ssl, entry->certificate, entry->key, entry->issuers, 1) ==
           1;
}

/* Without a fitting key the client sends no certificate, and the server decides. */
static int choose_client_key(SSL *ssl, void *argument)
{
    const struct tls_setup *setup = argument;
    const struct key_request request = {.is_pkix = setup->is_pkix,
                                        .authorities = openssl.SSL_get0_peer_CA_list(ssl)};
    const struct key_entry *entry = key_choose(&setup->keys, &request);
    assert(!setup->is_server);
    return entry == NULL || use_key(ssl, entry);
}

/* Sets the best key of each type for the server name; OpenSSL then picks the type. */
static int choose_server_keys(SSL *ssl, void *argument)
{
    const struct tls_setup *setup = argument;
    struct key_request request = {.is_server = true,
                                  .is_pkix = true,
                                  .server_name =
                                      openssl.SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name)};
    bool is_set = true;
    assert(setup->is_pkix);
    for (size_t i = 0; i < setup->keys.key_count && is_set; i++) {
        const struct key_entry *entry = &setup->keys.keys[i];
        request.key_type = openssl.EVP_PKEY_get_base_id(entry->key);
        is_set = key_choose(&setup->keys, &request) != entry || use_key(ssl, entry);
    }
    return is_set;
}

/* As OpenSSL's own callback, but certificates are graded by security/x509 instead of the level. */
static int check_security(const SSL *ssl, const SSL_CTX *context, int operation, int bits, int id,
                          void *object, void *argument)
{
    const struct tls_setup *setup = argument;
    int kind = operation & ~SSL_SECOP_PEER;
    return kind == SSL_SECOP_EE_KEY || kind == SSL_SECOP_CA_KEY || kind == SSL_SECOP_CA_MD ||
           setup->check_level(ssl, context, operation, bits, id, object, NULL);
}

void tls_handshake_prepare(struct tls_setup *setup)
{
    assert(setup->check_level == NULL);
    SSL_CTX *ssl = setup->ssl;
    setup->check_level = openssl.SSL_CTX_get_security_callback(ssl);
    openssl.SSL_CTX_set0_security_ex_data(ssl, setup);
    openssl.SSL_CTX_set_security_callback(ssl, check_security);
    openssl.SSL_CTX_set_cert_verify_callback(ssl, verify_peer, setup);
    if (!setup->is_server) {
        openssl.SSL_CTX_set_cert_cb(ssl, choose_client_key, setup);
    } else if (setup->is_pkix && setup->keys.key_count > 1) {
        openssl.SSL_CTX_set_cert_cb(ssl, choose_server_keys, setup);
    }
}
