/* The broker's keys for the TLS of outgoing HTTP: one set of ssl.* keys for each prefix. */
#ifndef OTTLA_BROKER_CONFIG_REMOTE_HTTP_TLS_KEYS_H
#define OTTLA_BROKER_CONFIG_REMOTE_HTTP_TLS_KEYS_H

#include "broker/config/config.h"
#include "security/http_tls.h"

/* http_tls_read, with the settings below keys.prefix, and with the key `bundle` as the PEM file. */
MUST_USE bool config_read_http_tls(const struct config *config, struct http_tls_keys keys,
                                   enum config_key bundle, struct arena *arena,
                                   struct http_tls *tls, struct security_failure *failure);

#endif
