/* The message of an error response is not reported, because it may quote credentials. */
#include "broker/store/store_http.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "broker/store/xml.h"
#include "security/openssl.h"

enum { ERROR_BYTES = 65536, CODE_BYTES = 64, SHA256_BYTES = 32, MD5_BYTES = 16 };

enum status store_http_run(struct http_client *client, struct http_client_call *call,
                           struct store_error *error)
{
    assert(call->method != NULL && call->response != NULL);
    if (strncmp(call->url, "http://", 7) != 0 && strncmp(call->url, "https://", 8) != 0) {
        return store_fail(error, STATUS_INVALID, "the URL must start with http:// or https://");
    }
    call->max_bytes += ERROR_BYTES;
    enum status status = http_client_run(client, call);
    return status == STATUS_OK ? status : store_fail(error, status, "%s", call->error);
}

void store_http_add_header(struct http_client_call *call, const char *line)
{
    int count = 0;
    while (call->headers[count] != NULL) {
        count++;
    }
    assert(count < HTTP_CALL_HEADERS);
    call->headers[count] = line;
}

static const char *advice_for(const char *code)
{
    static const char *const advice[][2] = {
        {"NoSuchBucket", " (the bucket does not exist)"},
        {"InvalidAccessKeyId", " (the access key id is wrong)"},
        {"SignatureDoesNotMatch", " (the secret access key is wrong)"},
        {"AccessDenied", " (the credentials lack a permission on the bucket)"},
        {"PermanentRedirect", " (check ottla.remote.s3.region)"},
        {"AuthorizationHeaderMalformed", " (check ottla.remote.s3.region)"},
        {"RequestTimeTooSkewed", " (check this machine's clock)"},
        {"ContainerNotFound", " (the container does not exist)"},
        {"AuthenticationFailed", " (a wrong or expired key or token, or a wrong clock)"},
        {"AuthorizationFailure", " (check the credentials and the account's network rules)"},
        {"AuthorizationPermissionMismatch", " (the credentials lack a permission)"},
    };
    for (size_t i = 0; i < sizeof advice / sizeof *advice; i++) {
        if (strcmp(code, advice[i][0]) == 0) {
            return advice[i][1];
        }
    }
    return "";
}

enum status store_http_failure(const struct http_client_call *call, struct store_error *error)
{
    char code[CODE_BYTES] = "";
    if (call->response->length <= ERROR_BYTES) {
        xml_find(buffer_view(call->response), "/Error/Code", code, sizeof code);
    }
    bool is_transient = call->status >= 500 || call->status == 408 || call->status == 429 ||
                        strcmp(code, "RequestTimeout") == 0;
    bool is_missing = call->status == 404 &&
                      (strcmp(code, "NoSuchKey") == 0 || strcmp(code, "BlobNotFound") == 0);
    return store_fail(error,
                      is_missing            ? STATUS_NOT_FOUND
                      : call->status == 416 ? STATUS_CORRUPT
                      : is_transient        ? STATUS_BUSY
                                            : STATUS_IO,
                      "HTTP status %ld%s%s%s", call->status, code[0] != '\0' ? ", " : "", code,
                      advice_for(code));
}

const char *store_http_base64(struct arena *arena, struct view bytes)
{
    struct buffer text = {0};
    base64_encode(bytes, &text);
    const char *copy = ARENA_TEXT(arena, "%.*s", (int)text.length, (const char *)text.data);
    buffer_free(&text);
    return copy;
}

const char *store_http_md5(struct arena *arena, struct view body)
{
    uint8_t digest[MD5_BYTES];
    if (body.length == 0 ||
        openssl.EVP_Digest(body.data, body.length, digest, NULL, openssl.EVP_md5(), NULL) != 1) {
        return NULL;
    }
    return store_http_base64(arena, (struct view){digest, sizeof digest});
}

struct view store_http_hmac(struct arena *arena, struct view key, const char *text)
{
    uint8_t *digest = arena_take(arena, SHA256_BYTES, 1);
    assert(digest != NULL && key.length > 0);
    openssl.HMAC(openssl.EVP_sha256(), key.data, (int)key.length, (const uint8_t *)text,
                 strlen(text), digest, NULL);
    return (struct view){digest, SHA256_BYTES};
}

const char *store_http_encode(struct arena *arena, struct view text)
{
    char *encoded = arena_take(arena, 3 * text.length + 1, 1);
    char *at = encoded;
    assert(encoded != NULL);
    for (size_t i = 0; i < text.length; i++) {
        int byte = text.data[i];
        bool is_plain = byte > 0 && byte < 128 && (isalnum(byte) || strchr("-._~", byte) != NULL);
        at += is_plain ? snprintf(at, 2, "%c", byte) : snprintf(at, 4, "%%%02X", byte);
    }
    return encoded;
}
