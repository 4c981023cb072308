/* The loader of libcurl. */
#include "security/curl.h"

#include <pthread.h>

#include "security/library.h"

#define CURL_PLACE(name) {"curl_" #name, offsetof(struct curl_table, name)},

struct curl_table curl;
static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct security_failure load_failure; /* empty: loaded */

static void load(void)
{
    static const struct library_symbol symbols[] = {CURL_FUNCTIONS(CURL_PLACE){NULL, 0}};
    library_load("libcurl.so.4", "libcurl (package libcurl4 or libcurl)", symbols, &curl,
                 &load_failure);
    if (load_failure.text[0] == '\0' && curl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        security_fail(&load_failure, "cannot initialize libcurl");
    }
}

bool curl_load(struct security_failure *failure)
{
    pthread_once(&once, load);
    return load_failure.text[0] == '\0' || security_fail(failure, "%s", load_failure.text);
}
