/* The functions of glibc 2.36 that Debian's static libevent and libgcc refer to. With them the
 * released program runs on glibc 2.34. */
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

void arc4random_buf(void *buffer, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t count = getrandom((char *)buffer + done, size - done, 0);
        if (count < 0 && errno != EINTR) {
            abort(); /* as in glibc, because the caller cannot be told */
        }
        done += count > 0 ? (size_t)count : 0;
    }
}

uint32_t arc4random(void)
{
    uint32_t value = 0;
    arc4random_buf(&value, sizeof value);
    return value;
}

/* For the unwinding of C++ exceptions. The program catches none, so one ends it in any case. */
int find_no_object(void) __asm__("_dl_find_object");

__attribute__((visibility("hidden"))) int find_no_object(void)
{
    return -1;
}
