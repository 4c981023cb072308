/* Whether the build has AddressSanitizer. It knows only the bounds of malloc's pieces, so our own
 * allocators then take each piece from there. */
#ifndef OTTLA_BASE_SANITIZER_H
#define OTTLA_BASE_SANITIZER_H

#if defined(__SANITIZE_ADDRESS__)
enum { HAS_ADDRESS_SANITIZER = 1 };
#elif defined(__has_feature)
enum { HAS_ADDRESS_SANITIZER = __has_feature(address_sanitizer) };
#else
enum { HAS_ADDRESS_SANITIZER = 0 };
#endif

#endif
