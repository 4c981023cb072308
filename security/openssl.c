/* libssl brings libcrypto with it, so one handle finds the symbols of both. */
#include "security/openssl.h"

#include <assert.h>
#include <dlfcn.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

struct openssl_table openssl;

static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct security_failure load_failure; /* empty: loaded */

#define OPENSSL_PLACE(name) {#name, offsetof(struct openssl_table, name)},

static void load(void)
{
    static const struct {
        const char *name;
        size_t offset;
    } functions[] = {OPENSSL_FUNCTIONS(OPENSSL_PLACE)};
    char file[32];
    (void)snprintf(file, sizeof file, "libssl.so.%d", OPENSSL_SHLIB_VERSION);
    void *library = dlopen(file, RTLD_NOW);
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
        void *function = library != NULL ? dlsym(library, functions[i].name) : NULL;
        if (function == NULL) {
            security_fail(&load_failure, "cannot load OpenSSL (Debian's package libssl3): %s",
                          dlerror());
            return;
        }
        memcpy((char *)&openssl + functions[i].offset, (void *)&function, sizeof function);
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
