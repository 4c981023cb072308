/* The conditions under which a login stays valid. Each connection, request or session of that login
 * keeps a copy, and checks it with credentials_hold (broker/security/credentials.h). */
#ifndef OTTLA_SECURITY_LOGIN_TERM_H
#define OTTLA_SECURITY_LOGIN_TERM_H

#include <stdbool.h>
#include <stdint.h>

#include "base/uuid.h"

/* All zero: it does not end. */
struct login_term {
    int64_t end_ms;    /* the wall-clock end of the credential; 0: none */
    struct uuid token; /* the delegation token, which must exist; zero: none */
    bool is_scram;     /* the user must have a SCRAM credential */
    uint32_t checked;  /* the generation of the credentials in which that last held */
};

#endif
