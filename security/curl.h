/* libcurl, loaded at its first use. Call it through the table, as in curl.easy_init(). */
#ifndef OTTLA_SECURITY_CURL_H
#define OTTLA_SECURITY_CURL_H

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>

#include "base/status.h"
#include "security/failure.h"

/* curl.h also defines these functions as macros. */
#undef curl_easy_setopt
#undef curl_easy_getinfo

/* clang-format off */
#define CURL_FUNCTIONS(F) \
    F(easy_cleanup) F(easy_getinfo) F(easy_init) F(easy_perform) F(easy_setopt) F(easy_strerror) \
    F(easy_reset) F(global_init) F(slist_append) F(slist_free_all)
/* clang-format on */
#define CURL_FIELD(name) __typeof__(curl_##name) *(name);

struct curl_table {
    CURL_FUNCTIONS(CURL_FIELD)
};

/* Filled by curl_load, and constant afterwards. */
extern struct curl_table curl;

/* Loads the library unless that is done. Safe from every thread. */
MUST_USE bool curl_load(struct security_failure *failure);

#endif
