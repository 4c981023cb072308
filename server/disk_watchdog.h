/* Hung data directories. One whose I/O makes no progress for ottla.log.dir.io.timeout.ms fails, as
 * after a write error. A shutdown that waits for one ends the process instead.
 *
 * The watchdog has its own thread, because every other one may be blocked on the disk. That
 * thread also watches the event loops (loop_watch.h). */
#ifndef OTTLA_SERVER_DISK_WATCHDOG_H
#define OTTLA_SERVER_DISK_WATCHDOG_H

#include "base/status.h"

struct broker;
struct disk_watchdog;

enum { DISK_WATCHDOG_INTERVAL_MS = 1000 };

/* Starts the thread, once the log writers exist. A failure is logged. */
MUST_USE enum status disk_watchdog_start(struct broker *broker, struct disk_watchdog **watchdog);

/* Sets the exit status of a shutdown that hangs, which is 0 at first. Null is allowed. */
void disk_watchdog_set_exit_status(struct disk_watchdog *watchdog, int status);

/* Ends the thread, before the shards are freed. Null is allowed. */
void disk_watchdog_stop(struct disk_watchdog *watchdog);

/* One interval has passed. A simulator calls it in place of the thread. */
void disk_watchdog_check(struct broker *broker);

#endif
