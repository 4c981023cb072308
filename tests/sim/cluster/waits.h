/* Lets the time of the main run pass. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_WAITS_H
#define OTTLA_TESTS_SIM_CLUSTER_WAITS_H

#include <stdbool.h>
#include <stdint.h>

/* Runs the events of so many milliseconds. */
void run_for(uint64_t ms);

/* Runs until the condition holds, which is checked every 100 ms. After a minute the run fails with
 * `what`, and `tell` prints the details first. */
void require_soon(bool (*holds)(void), void (*tell)(void), const char *what);

/* Prints why the cluster is not whole. */
void tell_whole(void);

#endif
