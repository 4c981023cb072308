/* Control characters are rejected because SASL messages use them as separators. */
#include "features/http/security/authorization.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "base/base64.h"
#include "base/view_split.h"

static bool is_blank(uint8_t letter)
{
    return letter == ' ' || letter == '\t';
}

/* The text after the scheme; the null view if the header has another one. */
static struct view after_scheme(struct view header, const char *scheme)
{
    size_t length = strlen(scheme);
    bool matches = header.length > length && is_blank(header.data[length]) &&
                   strncasecmp((const char *)header.data, scheme, length) == 0;
    return matches ? view_trim_blanks(view_slice(header, length, header.length - length))
                   : VIEW_NULL;
}

static const char *copy_printable(struct arena *arena, struct view text)
{
    for (size_t i = 0; i < text.length; i++) {
        if (text.data[i] < ' ' || text.data[i] == 0x7f) {
            return NULL;
        }
    }
    return text.length > 0 ? (const char *)arena_copy(arena, text).data : NULL;
}

bool http_credentials_parse(struct view header, struct arena *arena,
                            struct http_credentials *credentials)
{
    struct view basic = after_scheme(view_trim_blanks(header), "Basic");
    struct view pair = VIEW_NULL;
    assert(header.data != NULL);
    *credentials = (struct http_credentials){0};
    if (basic.data == NULL) {
        credentials->secret =
            copy_printable(arena, after_scheme(view_trim_blanks(header), "Bearer"));
        return credentials->secret != NULL;
    }
    struct view user;
    /* A zero byte in place of the colon lets the user's name have colons. */
    if (!base64_decode(arena, basic, &pair) ||
        !view_take_until(
            &pair, pair.length > 0 && memchr(pair.data, 0, pair.length) != NULL ? 0 : ':', &user)) {
        return false;
    }
    credentials->user = copy_printable(arena, user);
    credentials->secret = copy_printable(arena, pair);
    return credentials->user != NULL && credentials->secret != NULL;
}
