/* The Authorization header. libevent parses the rest of a request. */
#include <assert.h>
#include <string.h>

#include "base/base64.h"
#include "features/http/security/authorization.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(struct view header)
{
    struct http_credentials credentials;
    struct arena arena;
    arena_init(&arena, 4 * header.length + 65536);
    if (http_credentials_parse(header, &arena, &credentials)) {
        assert(credentials.secret[0] != '\0' && strlen(credentials.secret) < header.length);
        assert(strpbrk(credentials.secret, "\1\r\n") == NULL);
        assert(credentials.user == NULL ||
               (credentials.user[0] != '\0' && strpbrk(credentials.user, ":\1\r\n") == NULL));
    }
    arena_free(&arena);
}

/* The input is a header, and also the decoded content of a Basic one. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct view bytes = size > 0 ? (struct view){data, size} : VIEW_EMPTY;
    struct buffer basic = {0};
    check(bytes);
    buffer_append(&basic, "Basic ", strlen("Basic "));
    base64_encode(bytes, &basic);
    check(buffer_view(&basic));
    buffer_free(&basic);
    return 0;
}
