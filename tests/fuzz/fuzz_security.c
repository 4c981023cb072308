/* The readers of JKS and PEM stores, and ssl.principal.mapping.rules. PKCS#12 is left out: OpenSSL
 * parses it, and the file chooses how long its key derivation takes. */
#include <assert.h>

#include "broker/security/principal_rules.h"
#include "security/key_store.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void apply_rules(struct view text)
{
    struct security_failure failure;
    struct view second_half = view_slice(text, text.length / 2, text.length - text.length / 2);
    struct principal_rules *rules = principal_rules_new(text, second_half, &failure);
    const struct view subjects[] = {VIEW_LITERAL("CN=a,OU=b"), text};
    for (size_t i = 0; rules != NULL && i < sizeof subjects / sizeof subjects[0]; i++) {
        struct buffer name = {0};
        if (principal_rules_apply(rules, subjects[i], &name)) {
            assert(name.length <= PRINCIPAL_MAX_BYTES);
        }
        buffer_free(&name);
    }
    principal_rules_free(rules);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct view bytes = size > 0 ? (struct view){data, size} : VIEW_EMPTY;
    const struct key_store_passwords passwords = {.key = "p\xc3\xa4ss\xf0\x9f"};
    struct security_failure failure = {0};
    struct key_store store = {0};
    assert(openssl_load(&failure));
    assert(jks_read(&store, bytes, &passwords, &failure) || failure.text[0] != '\0');
    key_store_free(&store);
    failure.text[0] = '\0';
    assert(pem_read(&store, bytes, &passwords, &failure) || failure.text[0] != '\0');
    key_store_free(&store);
    apply_rules(bytes);
    return 0;
}
