/* A body is covered by its signed Content-MD5, which more stores check than its SHA-256. Where
 * OpenSSL has no MD5, as in FIPS mode, the SHA-256 is signed instead. */
#include "broker/store/s3_signature.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "io/clock.h"
#include "security/openssl.h"

enum { SHA256_BYTES = 32 };

static const char *hex(struct arena *arena, const uint8_t digest[SHA256_BYTES])
{
    char *text = arena_require(arena, 2 * SHA256_BYTES + 1, 1);
    for (size_t i = 0; i < SHA256_BYTES; i++) {
        snprintf(text + 2 * i, 3, "%02x", digest[i]);
    }
    return text;
}

static const char *sha256(struct arena *arena, struct view bytes)
{
    uint8_t digest[SHA256_BYTES] = {0};
    openssl.EVP_Digest(bytes.data, bytes.length, digest, NULL, openssl.EVP_sha256(), NULL);
    return hex(arena, digest);
}

void s3_sign(struct http_client_call *call, const struct s3_target *target,
             const struct store_credentials *credentials, struct arena *arena)
{
    char moment[sizeof "20260101T000000Z"] = "";
    struct tm parts;
    time_t seconds = clock_wall_ms() / 1000;
    assert(openssl.HMAC != NULL && target->path[0] == '/');
    strftime(moment, sizeof moment, "%Y%m%dT%H%M%SZ", gmtime_r(&seconds, &parts));
    const char *md5 = store_http_md5(arena, call->body);
    const char *payload = md5 != NULL ? "UNSIGNED-PAYLOAD" : sha256(arena, call->body);
    const char *const headers[][2] = {
        {"content-md5", md5},
        {"content-type", call->body.length > 0 ? "application/octet-stream" : NULL},
        {"host", target->host},
        {"x-amz-content-sha256", payload},
        {"x-amz-date", moment},
        {"x-amz-security-token", credentials->token[0] != '\0' ? credentials->token : NULL},
        {"x-amz-server-side-encryption", target->upload.encryption},
        {"x-amz-server-side-encryption-aws-kms-key-id", target->upload.kms_key_id},
        {"x-amz-storage-class", target->upload.storage_class},
    };
    const char *lines = "";
    const char *names = "";
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        if (headers[i][1] != NULL) {
            store_http_add_header(call, ARENA_TEXT(arena, "%s: %s", headers[i][0], headers[i][1]));
            lines = ARENA_TEXT(arena, "%s%s:%s\n", lines, headers[i][0], headers[i][1]);
            names = ARENA_TEXT(arena, "%s%s%s", names, names[0] != '\0' ? ";" : "", headers[i][0]);
        }
    }
    struct view request = arena_format(arena, "%s\n%s\n%s\n%s\n%s\n%s", call->method, target->path,
                                       target->query, lines, names, payload);
    const char *scope = ARENA_TEXT(arena, "%.8s/%s/s3/aws4_request", moment, target->region);
    const char *const chain[] = {
        ARENA_TEXT(arena, "%.8s", moment), target->region, "s3", "aws4_request",
        ARENA_TEXT(arena, "AWS4-HMAC-SHA256\n%s\n%s\n%s", moment, scope, sha256(arena, request))};
    struct view key = arena_format(arena, "AWS4%s", credentials->secret);
    for (size_t i = 0; i < sizeof chain / sizeof *chain; i++) {
        key = store_http_hmac(arena, key, chain[i]);
    }
    store_http_add_header(call,
                          ARENA_TEXT(arena,
                                     "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s, "
                                     "SignedHeaders=%s, Signature=%s",
                                     credentials->key_id, scope, names, hex(arena, key.data)));
}
