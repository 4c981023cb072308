/* A line of the password file is "NAME: PASSWORD[,ROLE...]". Passwords are compared as digests, so
 * the time does not depend on their content. */
#include "cli/service/login.h"

#include <assert.h>
#include <event2/http.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/log.h"
#include "features/http/response.h"
#include "features/http/security/authorization.h"
#include "security/jaas.h"
#include "security/openssl.h"

enum { MD5_BYTES = 16, MD5_DIGITS = 2 * MD5_BYTES };

struct service_user {
    const char *name;
    const char *digest; /* MD5 in upper-case hexadecimal */
    bool has_role;
};

/* Null if OpenSSL has no MD5. */
static const char *digest_of(struct arena *arena, const char *password)
{
    uint8_t bytes[MD5_BYTES];
    char *digits = ARRAY_NEW(arena, MD5_DIGITS + 1, char);
    assert(openssl.EVP_Digest != NULL);
    if (openssl.EVP_Digest(password, strlen(password), bytes, NULL, openssl.EVP_md5(), NULL) != 1) {
        return NULL;
    }
    for (size_t i = 0; i < MD5_BYTES; i++) {
        snprintf(digits + 2 * i, 3, "%02X", bytes[i]);
    }
    return digits;
}

/* Four digits in base 36 hold the sum and the difference of two bytes, each plus 127. After a "U"
 * they hold the two bytes themselves. Null if the text has another form. */
static const char *deobfuscate(struct arena *arena, const char *text)
{
    char *password = ARRAY_NEW(arena, (int32_t)strlen(text) + 1, char);
    for (char *to = password; *text != 0; text += 4) {
        bool is_direct = *text == 'U';
        text += is_direct;
        if (strspn(text, "0123456789abcdefghijklmnopqrstuvwxyz") < 4) {
            return NULL;
        }
        long number = strtol(text_format(arena, "%.4s", text), NULL, 36);
        *to++ = (char)(is_direct ? number / 256 : (number / 256 + number % 256) / 2 - 127);
    }
    return password;
}

static const char *read_password(struct arena *arena, const char *text)
{
    if (text_starts_with(text, "MD5:")) {
        return strlen(text + 4) == MD5_DIGITS ? text_upper(arena, text + 4) : NULL;
    }
    if (text_starts_with(text, "CRYPT:") || text_starts_with(text, "MD:") ||
        text_starts_with(text, "PBKDF2:")) {
        return NULL;
    }
    text = text_starts_with(text, "OBF:") ? deobfuscate(arena, text + 4) : text;
    return text != NULL && *text != 0 ? digest_of(arena, text) : NULL;
}

static const char *read_users(struct arena *arena, const char *path, struct strings roles,
                              struct service_login *login)
{
    struct props lines = {0};
    assert(login->count == 0);
    const char *error = props_load(arena, path, &lines);
    EACH(line, lines) {
        struct strings parts = text_split(arena, line->value, ',');
        struct service_user user = {line->key,
                                    parts.count > 0 ? read_password(arena, parts.items[0]) : NULL,
                                    strings_contain(roles, "**")};
        for (int i = 1; i < parts.count; i++) {
            user.has_role |= strings_contain(roles, parts.items[i]) || strings_contain(roles, "*");
        }
        if (user.digest != NULL) {
            *ARRAY_PUSH(arena, *login) = user;
        } else {
            log_warn("http",
                     "The user %s of %s cannot log in: the password must be plain, MD5: or OBF:.",
                     user.name, path);
        }
    }
    return error == NULL && login->count == 0 ? text_format(arena, "%s has no users", path) : error;
}

static const char *find_password_file(struct arena *arena, const char *realm, const char *variable,
                                      const char **file)
{
    const struct java_property *properties = java_options_read(environ, false, arena);
    const char *path = java_options_jaas_file(properties, arena);
    const struct jaas_entry *entry = NULL;
    struct security_failure failure;
    const char *text = NULL;
    if (path == NULL || realm == NULL) {
        return text_format(
            arena,
            "authentication.method=BASIC needs authentication.realm, and -D" JAVA_JAAS_FILE
            "=FILE in %s",
            variable);
    }
    const char *error = props_read_text(arena, path, &text);
    if (error != NULL) {
        return error;
    }
    if (!jaas_parse_file(view_text(text), arena, &entry, &failure) || !openssl_load(&failure)) {
        return text_format(arena, "%s: %s", path, failure.text);
    }
    entry = jaas_section(entry, text_trim(arena, realm), properties, arena);
    *file = jaas_option(entry, "file");
    return entry == NULL || *file == NULL || entry->next != NULL ||
                   strstr(entry->module, ".PropertyFileLoginModule") == NULL
               ? text_format(arena,
                             "The section %s of %s must have one module: PropertyFileLoginModule "
                             "with the option file",
                             realm, path)
               : NULL;
}

const char *service_login_read(struct arena *arena, struct props *props,
                               const char *options_variable, struct service_login *login)
{
    const char *method = props_take(props, "authentication.method");
    const char *file = NULL;
    method = method != NULL ? text_trim(arena, method) : "";
    if (strcasecmp(method, "BASIC") != 0) {
        return *method == 0 || strcasecmp(method, "NONE") == 0
                   ? NULL
                   : "authentication.method must be NONE or BASIC";
    }
    const char *roles = props_take(props, "authentication.roles");
    const char *paths = props_take(props, "authentication.skip.paths");
    const char *error = find_password_file(arena, props_take(props, "authentication.realm"),
                                           options_variable, &file);
    login->open_paths = text_split(arena, paths != NULL ? paths : "", ',');
    return error != NULL ? error
                         : read_users(arena, file,
                                      text_split(arena, roles != NULL ? roles : "*", ','), login);
}

int service_login_admit(const void *context, const char *path, const char *authorization,
                        struct view *name)
{
    const struct service_login *login = context;
    struct http_credentials given;
    struct arena arena;
    int status = HTTP_UNAUTHORIZED;
    assert(login->count > 0 && *path == '/');
    EACH(pattern, login->open_paths) {
        if (fnmatch(*pattern, path, 0) == 0) {
            return HTTP_OK;
        }
    }
    array_arena_init(&arena);
    if (authorization != NULL && http_credentials_parse(view_text(authorization), &arena, &given) &&
        given.user != NULL) {
        const char *digest = digest_of(&arena, given.secret);
        EACH(user, *login) {
            if (digest != NULL && openssl.CRYPTO_memcmp(user->digest, digest, MD5_DIGITS) == 0 &&
                strcmp(user->name, given.user) == 0) {
                status = user->has_role ? HTTP_OK : HTTP_FORBIDDEN;
                *name = view_text(user->name);
            }
        }
    }
    arena_free(&arena);
    return status;
}
