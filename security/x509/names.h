/* The names in a certificate, compared as Java compares them. */
#ifndef OTTLA_SECURITY_X509_NAMES_H
#define OTTLA_SECURITY_X509_NAMES_H

#include "base/view.h"
#include "security/openssl.h"

/* X509_V_OK if the certificate is for that host name or IP address, else OpenSSL's error code. */
int names_check_host(const X509 *certificate, const char *host);

/* Whether a DNS name of a certificate, which may have wildcards, covers the host. */
bool names_pattern_covers(struct view pattern, struct view host);

/* X509_V_OK if the leaf has a DNS name or its common name obeys the authority's constraints. */
int names_check_common_name(X509 *leaf, const X509 *authority);

/* Whether `next` has every subject alternative name of `previous`. */
bool names_are_kept(const X509 *previous, const X509 *next);

#endif
