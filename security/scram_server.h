/* The server side of SCRAM-SHA-256 and SCRAM-SHA-512. An unknown user gets a challenge like any
 * other, and fails where a wrong password does. */
#ifndef OTTLA_SECURITY_SCRAM_SERVER_H
#define OTTLA_SECURITY_SCRAM_SERVER_H

#include "base/arena.h"
#include "security/sasl.h"

/* The server's data for a name. Its views are in the arena of the lookup. */
struct scram_secret {
    bool is_known;
    /* A user's credential. For an unknown user, that of some other user if there is one: the
     * challenge then imitates its salt and iterations. */
    struct view salt;
    struct view stored_key;
    struct view server_key;
    int32_t iterations;
    /* A delegation token. */
    struct view password;
    struct view owner;
    int64_t expires_ms;
    struct uuid token; /* its id; zero if that is no UUID */
};

struct scram_directory {
    /* Fills the zeroed secret. Safe from every thread. */
    void (*find)(struct scram_directory *directory, enum sasl_mechanism mechanism, struct view name,
                 bool is_token, struct arena *arena, struct scram_secret *secret);
};

/* The directory must outlive the result. Null on a failure. */
struct sasl_provider *scram_server_open(enum sasl_mechanism mechanism,
                                        struct scram_directory *directory,
                                        struct security_failure *failure);

#endif
