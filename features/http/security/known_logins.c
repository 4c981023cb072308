/* A table of 4,096 hashes in sets of 8. A new one replaces the oldest of its set. */
#include "features/http/security/known_logins.h"

#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "io/random.h"
#include "security/scram.h"

enum { SETS = 512, WAYS = 8, HASH_BYTES = 32, LOOKUP_BYTES = 1024 * 1024 };

struct login_hash {
    uint8_t bytes[HASH_BYTES];
};

struct known_logins {
    struct scram_directory *directory;
    uint8_t key[HASH_BYTES];
    struct login_hash (*sets)[WAYS]; /* null before the first login */
};

struct known_logins *known_logins_new(struct scram_directory *directory)
{
    struct known_logins *known = memory_new_zero(1, sizeof *known);
    known->directory = directory;
    random_fill(known->key, sizeof known->key);
    return known;
}

void known_logins_free(struct known_logins *known)
{
    free(known->sets);
    explicit_bzero(known->key, sizeof known->key);
    free(known);
}

/* It covers the credentials of all enabled mechanisms, and takes as long for an unknown user. False
 * if the listener has no SCRAM. */
static bool hash_login(const struct known_logins *known, const struct sasl_listener *sasl,
                       const struct http_credentials *credentials, struct login_hash *hash)
{
    struct buffer text = {0};
    struct arena arena;
    arena_init(&arena, LOOKUP_BYTES);
    for (int mechanism = 0; mechanism < SASL_MECHANISM_COUNT; mechanism++) {
        struct scram_secret secret = {0};
        if (scram_is_mechanism(mechanism) && sasl->servers[mechanism] != NULL) {
            known->directory->find(known->directory, (enum sasl_mechanism)mechanism,
                                   view_text(credentials->user), false, &arena, &secret);
            buffer_append_be32(&text, secret.is_known ? (uint32_t)secret.stored_key.length : 0);
            buffer_append(&text, secret.stored_key.data,
                          secret.is_known ? secret.stored_key.length : 0);
        }
    }
    bool has_scram = text.length > 0;
    buffer_append(&text, credentials->user, strlen(credentials->user) + 1);
    buffer_append(&text, credentials->secret, strlen(credentials->secret));
    bool is_hashed =
        has_scram && scram_hmac(SASL_SCRAM_SHA_256, (struct view){known->key, sizeof known->key},
                                buffer_view(&text), hash->bytes);
    explicit_bzero(text.data, text.length);
    buffer_free(&text);
    arena_free(&arena);
    return is_hashed;
}

void known_logins_verify(struct known_logins *known, const struct sasl_listener *sasl,
                         const struct http_credentials *credentials, struct http_login *login)
{
    struct login_hash hash;
    struct login_hash after;
    if (credentials->user == NULL || *credentials->user == 0 || credentials->is_delegated ||
        !hash_login(known, sasl, credentials, &hash)) {
        http_credentials_verify(sasl, credentials, login);
        return;
    }
    if (known->sets == NULL) {
        known->sets = memory_new_zero(SETS, sizeof *known->sets);
    }
    struct login_hash *set = known->sets[load_be32(hash.bytes) % SETS];
    for (int i = 0; i < WAYS; i++) {
        if (memcmp(&set[i], &hash, sizeof hash) == 0) {
            *login = (struct http_login){true, memory_copy_text(credentials->user),
                                         .term.is_scram = true};
            return;
        }
    }
    http_credentials_verify(sasl, credentials, login);
    if (login->is_valid && scram_is_mechanism(login->mechanism) &&
        strcmp(login->user, credentials->user) == 0 &&
        hash_login(known, sasl, credentials, &after) && memcmp(&after, &hash, sizeof hash) == 0) {
        memmove(set + 1, set, (WAYS - 1) * sizeof *set);
        set[0] = hash;
    }
}
