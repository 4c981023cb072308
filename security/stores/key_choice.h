/* Chooses among the keys of a store, as Java's key managers do. */
#ifndef OTTLA_SECURITY_STORES_KEY_CHOICE_H
#define OTTLA_SECURITY_STORES_KEY_CHOICE_H

#include "security/stores/key_store.h"

struct key_request {
    bool is_server;
    /* The PKIX key manager prefers certificates that are valid and fit the use and the server name,
     * and then the store's order. The default, SunX509, goes by the hash of the alias. */
    bool is_pkix;
    const char *server_name;                 /* null: none */
    const STACK_OF(X509_NAME) * authorities; /* that the peer accepts; null or empty: any */
    int key_type;                            /* an EVP_PKEY_ id; 0: any */
};

/* Null if no key fits. */
const struct key_entry *key_choose(const struct key_store *store,
                                   const struct key_request *request);

#endif
