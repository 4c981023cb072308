/* Failures never quote a token: until it expires, it is as secret as a password. */
#include "security/oauth/jwt.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/view_split.h"
#include "security/setting.h"

#define MAX_TIME_S 1e12

bool jwt_decode_base64(struct arena *arena, struct view text, struct view *bytes)
{
    struct buffer standard = {0};
    for (size_t i = 0; i < text.length || i % 4 != 0; i++) {
        uint8_t digit = i < text.length ? text.data[i] : '=';
        *buffer_extend(&standard, 1) = digit == '-' ? '+' : digit == '_' ? '/' : digit;
    }
    bool is_valid = text.data != NULL && base64_decode(arena, buffer_view(&standard), bytes);
    buffer_free(&standard);
    return is_valid;
}

static json_t *decode_object(struct arena *arena, struct view text)
{
    struct view bytes;
    if (!jwt_decode_base64(arena, text, &bytes)) {
        return NULL;
    }
    json_t *value = json_loadb((const char *)bytes.data, bytes.length,
                               JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL, NULL);
    if (!json_is_object(value)) {
        json_decref(value);
        return NULL;
    }
    return value;
}

/* Takes the text before the next dot, and the dot; the null view if there is none. */
static struct view take_part(struct view *rest)
{
    struct view part = VIEW_NULL;
    view_take_until(rest, '.', &part);
    return part;
}

bool jwt_parse(struct view text, struct jwt *jwt, struct security_failure *failure)
{
    *jwt = (struct jwt){0};
    arena_init(&jwt->arena, (size_t)2 * JWT_MAX_BYTES);
    if (text.length > JWT_MAX_BYTES) {
        return security_fail(failure, "the token is larger than %d bytes", JWT_MAX_BYTES);
    }
    struct view rest = text;
    jwt->header = decode_object(&jwt->arena, take_part(&rest));
    jwt->claims = decode_object(&jwt->arena, take_part(&rest));
    jwt->algorithm = json_string_value(json_object_get(jwt->header, "alg"));
    jwt->key_id = json_string_value(json_object_get(jwt->header, "kid"));
    if (jwt->algorithm == NULL || jwt->claims == NULL ||
        !jwt_decode_base64(&jwt->arena, rest, &jwt->signature)) {
        return security_fail(failure, "the token is not a JWT");
    }
    assert(rest.length < text.length);
    jwt->signed_text = view_slice(text, 0, text.length - rest.length - 1);
    return json_object_get(jwt->header, "crit") == NULL ||
           security_fail(failure, "the token requires an extension of JWS (crit)");
}

void jwt_free(struct jwt *jwt)
{
    json_decref(jwt->header);
    json_decref(jwt->claims);
    arena_free(&jwt->arena);
}

bool jwt_time(const struct jwt *jwt, const char *claim, int64_t *time_ms)
{
    assert(jwt->claims != NULL);
    const json_t *value = json_object_get(jwt->claims, claim);
    double seconds = json_number_value(value);
    seconds = seconds < 0 ? 0 : seconds > MAX_TIME_S ? MAX_TIME_S : seconds;
    *time_ms = (int64_t)(seconds * 1000);
    return json_is_number(value);
}

bool jwt_claim_has(const struct jwt *jwt, const char *claim, struct view value)
{
    assert(value.data != NULL);
    const json_t *found = json_object_get(jwt->claims, claim);
    bool has = view_equal(view_text(json_string_value(found)), value);
    for (size_t i = 0; i < json_array_size(found) && !has; i++) {
        has = view_equal(view_text(json_string_value(json_array_get(found, i))), value);
    }
    return has;
}

static bool check_times(const struct jwt *jwt, int64_t skew_ms, int64_t now_ms,
                        struct security_failure *failure)
{
    static const char *const starts[] = {"nbf", "iat"};
    int64_t time_ms;
    assert(skew_ms >= 0);
    if (!jwt_time(jwt, "exp", &time_ms)) {
        return security_fail(failure, "the token has no expiration time");
    }
    if (time_ms + skew_ms <= now_ms) {
        return security_fail(failure, "the token expired %lld s ago",
                             (long long)(now_ms - time_ms) / 1000);
    }
    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++) {
        if (json_object_get(jwt->claims, starts[i]) != NULL &&
            (!jwt_time(jwt, starts[i], &time_ms) || time_ms - skew_ms > now_ms)) {
            return security_fail(failure, "the token is not valid yet (%s)", starts[i]);
        }
    }
    return true;
}

static bool check_parties(const struct jwt *jwt, const struct jwt_rules *rules,
                          struct security_failure *failure)
{
    const char *issuer = json_string_value(json_object_get(jwt->claims, "iss"));
    if (rules->issuer != NULL && !view_is(view_text(issuer), rules->issuer)) {
        return security_fail(failure, "the token's issuer is '%.200s', not '%.200s'",
                             issuer != NULL ? issuer : "", rules->issuer);
    }
    struct view audiences = view_text(rules->audiences);
    struct view audience;
    bool is_meant = rules->audiences == NULL;
    while (!is_meant && setting_take_item(&audiences, ',', &audience)) {
        is_meant = jwt_claim_has(jwt, "aud", audience);
    }
    return is_meant ||
           security_fail(failure, "the token's audience is not one of '%s'", rules->audiences);
}

bool jwt_check_claims(const struct jwt *jwt, const struct jwt_rules *rules, int64_t now_ms,
                      struct security_failure *failure)
{
    if (rules->needs_bearer_type && !jwt_claim_has(jwt, "typ", VIEW_LITERAL("Bearer")) &&
        !jwt_claim_has(jwt, "token_type", VIEW_LITERAL("Bearer"))) {
        return security_fail(failure, "the token's type is not Bearer");
    }
    return check_times(jwt, rules->skew_ms, now_ms, failure) && check_parties(jwt, rules, failure);
}

void jwt_encode_base64(struct view bytes, struct buffer *text)
{
    assert(bytes.length > 0);
    size_t start = text->length;
    base64_encode(bytes, text);
    while (text->data[text->length - 1] == '=') {
        text->length--;
    }
    for (uint8_t *at = text->data + start; at < text->data + text->length; at++) {
        *at = *at == '+' ? '-' : *at == '/' ? '_' : *at;
    }
}

static void append_part(struct buffer *text, const char *json)
{
    jwt_encode_base64(view_text(json), text);
    buffer_append(text, ".", 1);
}

void jwt_write_unsecured(const json_t *claims, struct buffer *text)
{
    char *json = json_dumps(claims, JSON_COMPACT);
    append_part(text, "{\"alg\":\"none\"}");
    append_part(text, json);
    free(json);
}
