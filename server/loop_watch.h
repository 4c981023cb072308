/* Finds an event loop that no longer turns. The node is then not ready (diagnostics/health.h). If
 * that lasts, or holds up a shutdown, the process ends with a crash report of that thread. */
#ifndef OTTLA_SERVER_LOOP_WATCH_H
#define OTTLA_SERVER_LOOP_WATCH_H

#include <stdint.h>

struct broker;

/* `interval_ms` have passed since the last call, and `stopping_ms` since a shutdown began. */
void loop_watch_check(struct broker *broker, int interval_ms, int64_t stopping_ms);

#endif
