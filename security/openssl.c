/* libssl brings libcrypto with it, so one handle finds the symbols of both. */
#include "security/openssl.h"

#include <assert.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>

#include "security/library.h"

struct openssl_table openssl;

static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct security_failure load_failure; /* empty: loaded */

#define OPENSSL_PLACE(name) {#name, offsetof(struct openssl_table, name)},

static void load(void)
{
    static const struct library_symbol symbols[] = {OPENSSL_FUNCTIONS(OPENSSL_PLACE){NULL, 0}};
    char file[32];
    (void)snprintf(file, sizeof file, "libssl.so.%d", OPENSSL_SHLIB_VERSION);
    library_load(file, "OpenSSL (package libssl3 or openssl-libs)", symbols, &openssl,
                 &load_failure);
    /* OpenSSL's state lasts as long as the process. Its cleanup at exit would leak the legacy
     * provider, which stays loaded once a key store has needed it. */
    if (load_failure.text[0] == '\0' &&
        openssl.OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL) != 1) {
        security_fail(&load_failure, "OpenSSL could not be initialized");
    }
}

bool openssl_load(struct security_failure *failure)
{
    pthread_once(&once, load);
    return load_failure.text[0] == '\0' || security_fail(failure, "%s", load_failure.text);
}

const char *openssl_reason(void)
{
    assert(openssl.ERR_peek_error != NULL);
    const char *reason = openssl.ERR_reason_error_string(openssl.ERR_peek_error());
    openssl.ERR_clear_error();
    return reason != NULL ? reason : "unknown OpenSSL error";
}

struct view openssl_bytes(const ASN1_STRING *string)
{
    int length = openssl.ASN1_STRING_length(string);
    return length > 0 ? (struct view){openssl.ASN1_STRING_get0_data(string), (size_t)length}
                      : VIEW_EMPTY;
}
