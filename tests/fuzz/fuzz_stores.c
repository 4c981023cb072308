/* The readers of key stores in every format, and the checks of the certificates that they yield,
 * which in a handshake come from the peer. */
#include <assert.h>

#include "broker/security/dynamic_stores.h"
#include "security/stores/key_choice.h"
#include "security/x509/names.h"
#include "security/x509/path.h"

enum { ITERATIONS = 200 }; /* that an input may ask for */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void verify(const STACK_OF(X509) * certificates)
{
    static const struct path_rules rules = {true, KU_DIGITAL_SIGNATURE, true, false};
    X509 *leaf = certificates_at(certificates, 0);
    X509 *anchor = certificates_at(certificates, certificates_count(certificates) - 1);
    SSL_CTX *owner = openssl.SSL_CTX_new(openssl.TLS_method());
    X509_STORE *trusted = openssl.SSL_CTX_get_cert_store(owner);
    openssl.X509_STORE_add_cert(trusted, anchor);
    path_verify(trusted, leaf, certificates, &rules);
    openssl.SSL_CTX_free(owner);
    names_check_host(leaf, "a.example");
    names_check_host(leaf, "::1");
    validation_run((X509 *[]){leaf, anchor}, 1, &rules);
    names_are_kept(leaf, anchor);
}

static void read_store(struct view bytes, struct key_store_passwords passwords)
{
    struct key_store store = {.iterations = KEY_STORE_MAX_ITERATIONS - ITERATIONS};
    struct security_failure failure = {0};
    bool is_read = key_store_read(&store, bytes, &passwords, &failure) &&
                   (passwords.skips_keys || key_store_link_chains(&store, &failure));
    assert(is_read || failure.text[0] != '\0');
    if (is_read && !passwords.skips_keys) {
        const struct key_request request = {.is_pkix = true, .server_name = "a.example"};
        assert((key_choose(&store, &request) != NULL) == (store.key_count > 0));
    } else if (is_read && store.certificates != NULL) {
        verify(store.certificates);
    }
    key_store_free(&store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct view bytes = size > 0 ? (struct view){data, size} : VIEW_EMPTY;
    struct security_failure failure;
    assert(openssl_load(&failure));
    read_store(bytes, (struct key_store_passwords){.key = "secret"});
    read_store(bytes, (struct key_store_passwords){.store = "p\xc3\xa4ss\xf0\x9f"});
    read_store(bytes, (struct key_store_passwords){.skips_keys = true});
    names_pattern_covers(view_slice(bytes, 0, size / 2), view_slice(bytes, size / 2, size / 2));
    dynamic_stores_find(bytes, VIEW_LITERAL("SSL"), CONFIG_SSL_KEYSTORE_KEY);
    return 0;
}
