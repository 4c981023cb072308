/* One handle also finds the symbols of the libraries that the file depends on. */
#include "security/library.h"

#include <assert.h>
#include <dlfcn.h>
#include <string.h>

void library_load(const char *file, const char *description, const struct library_symbol *symbols,
                  void *table, struct security_failure *failure)
{
    assert(symbols->name != NULL && failure->text[0] == '\0');
    void *library = dlopen(file, RTLD_NOW);
    for (; symbols->name != NULL; symbols++) {
        void *symbol = library != NULL ? dlsym(library, symbols->name) : NULL;
        if (symbol == NULL) {
            security_fail(failure, "cannot load %s: %s", description, dlerror());
            return;
        }
        memcpy((char *)table + symbols->offset, (void *)&symbol, sizeof symbol);
    }
}
