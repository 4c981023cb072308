/* The functions of glibc 2.36 that Debian's static libevent and libgcc refer to. With them the
 * released program runs on glibc 2.34. */
#define _GNU_SOURCE 1 /* NOLINT: the C library's name */
#include <errno.h>
#include <link.h>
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

/* The start of glibc's struct dl_find_object. The unwinder reads only the last of these fields. */
struct found_object {
    uint64_t flags;
    uintptr_t map_start, map_end, link_map, eh_frame;
};

struct search {
    uintptr_t address;
    uintptr_t eh_frame;
};

static int visit_object(struct dl_phdr_info *object, size_t size, void *context)
{
    struct search *search = context;
    int has_address = 0;
    (void)size;
    search->eh_frame = 0;
    for (int i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *part = &object->dlpi_phdr[i];
        uintptr_t start = object->dlpi_addr + part->p_vaddr;
        has_address |= part->p_type == PT_LOAD && search->address - start < part->p_memsz;
        search->eh_frame = part->p_type == PT_GNU_EH_FRAME ? start : search->eh_frame;
    }
    return has_address;
}

/* Finds the unwind tables of an address, for the stack in a crash report. */
int find_object(void *address, struct found_object *found) __asm__("_dl_find_object");

__attribute__((visibility("hidden"))) int find_object(void *address, struct found_object *found)
{
    struct search search = {(uintptr_t)address, 0};
    if (dl_iterate_phdr(visit_object, &search) == 0 || search.eh_frame == 0) {
        return -1;
    }
    *found = (struct found_object){.eh_frame = search.eh_frame};
    return 0;
}
