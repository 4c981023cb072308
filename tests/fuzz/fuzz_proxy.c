/* PROXY protocol headers. The verdict must not depend on how the bytes arrive. */
#include <assert.h>
#include <string.h>

#include "broker/net/proxy/header.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct sockaddr_storage first = {0};
    struct sockaddr_storage whole = {0};
    int verdict = 0;
    size_t length = 0;
    while (verdict == 0 && length < size) {
        assert(first.ss_family == 0 && length < PROXY_HEADER_MAX_BYTES);
        verdict = proxy_header_parse((struct view){data, ++length}, &first);
    }
    assert(verdict <= 0 || (size_t)verdict == length);
    assert(size == 0 || proxy_header_parse((struct view){data, size}, &whole) == verdict);
    assert(memcmp((const char *)&first, (const char *)&whole, sizeof first) == 0);
    return 0;
}
