/* A certificate's subject as Java writes it, so that Kafka's ACLs and mapping rules carry over. */
#ifndef OTTLA_SECURITY_SUBJECT_H
#define OTTLA_SECURITY_SUBJECT_H

#include "base/buffer.h"

struct X509_name_st;

/* Appends the name in Java's form of RFC 2253. OpenSSL must be loaded. */
void subject_write(const struct X509_name_st *name, struct buffer *text);

#endif
