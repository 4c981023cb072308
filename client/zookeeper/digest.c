/* ZooKeeper has one realm and one service name, and offers only authentication. */
#include "client/zookeeper/digest.h"

#include <string.h>

#include "base/buffer.h"
#include "io/random.h"
#include "security/openssl.h"

#define REALM "zk-sasl-md5"
#define URI "zookeeper/" REALM

enum { MD5_BYTES = 16 };

static bool md5(struct view input, uint8_t sum[MD5_BYTES])
{
    return openssl.EVP_Digest(input.data, input.length, sum, NULL, openssl.EVP_md5(), NULL) == 1;
}

/* Empty if OpenSSL has no MD5, as in FIPS mode. */
static const char *md5_hex(struct arena *arena, struct view input)
{
    uint8_t sum[MD5_BYTES];
    const char *hex = "";
    bool is_made = md5(input, sum);
    for (int i = 0; i < MD5_BYTES && is_made; i++) {
        hex = text_format(arena, "%s%02x", hex, sum[i]);
    }
    return hex;
}

static const char *session_key(struct arena *arena, const char *secret, const char *nonces)
{
    struct buffer input = {0};
    bool is_made = md5(view_text(secret), buffer_extend(&input, MD5_BYTES));
    buffer_append(&input, nonces, strlen(nonces));
    const char *key = is_made ? md5_hex(arena, buffer_view(&input)) : "";
    buffer_free(&input);
    return key;
}

const char *digest_respond(struct arena *arena, struct view challenge, const char *user,
                           const char *password, struct last_failure *failure)
{
    struct security_failure loading;
    const char *nonce = strstr(text_of(arena, challenge), "nonce=\"");
    if (nonce == NULL || strpbrk(user, "\"\\") != NULL || !openssl_load(&loading)) {
        failure_set(failure, KAFKA_SASL_AUTHENTICATION_FAILED, "cannot log in: %s",
                    nonce == NULL                   ? "it does not offer DIGEST-MD5"
                    : strpbrk(user, "\"\\") != NULL ? "the user name has a quote or a backslash"
                                                    : loading.text);
        return NULL;
    }
    nonce += strlen("nonce=\"");
    nonce = text_format(arena, "%.*s", (int)strcspn(nonce, "\""), nonce);
    const char *own_nonce = text_uuid(arena, random_uuid());
    const char *key = session_key(arena, text_format(arena, "%s:" REALM ":%s", user, password),
                                  text_format(arena, ":%s:%s", nonce, own_nonce));
    const char *proof = text_format(arena, "%s:%s:00000001:%s:auth:%s", key, nonce, own_nonce,
                                    md5_hex(arena, VIEW_LITERAL("AUTHENTICATE:" URI)));
    return text_format(arena,
                       "charset=utf-8,username=\"%s\",realm=\"" REALM "\",nonce=\"%s\",nc=00000001,"
                       "cnonce=\"%s\",digest-uri=\"" URI "\",response=%s,qop=auth",
                       user, nonce, own_nonce, md5_hex(arena, view_text(proof)));
}
