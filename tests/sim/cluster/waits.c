/* One bound holds for every wait: the cluster must recover within it. */
#include "tests/sim/cluster/waits.h"

#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/world.h"

enum { LIVENESS_MS = 60000, LOOK_MS = 100 };

void run_for(uint64_t ms)
{
    uint64_t until_ns = world.now_ns + ms * MS_NS;
    while (world_next(until_ns)) {
    }
}

void require_soon(bool (*holds)(void), void (*tell)(void), const char *what)
{
    for (uint64_t ms = 0; !holds(); ms += LOOK_MS) {
        if (ms >= LIVENESS_MS) {
            world.verbose = true;
            tell();
            world_fail("%s", what);
        }
        run_for(LOOK_MS);
    }
}

void tell_whole(void)
{
    check_is_whole(true);
}
