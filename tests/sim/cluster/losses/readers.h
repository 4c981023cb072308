/* Consumer groups that commit their positions in the work topic, whose logs may lose their tails.
 *
 * A commit stands for the records that its group has read. Once new records have taken the offsets
 * of some of them, OffsetFetch must return the first such offset. It never returns a lower one. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LOSSES_READERS_H
#define OTTLA_TESTS_SIM_CLUSTER_LOSSES_READERS_H

#include <stdbool.h>

/* They run until the clients stop. */
void readers_start(void);

/* Whether each group has since fetched an offset that skips nothing. */
bool readers_are_done(void);

/* Forgets the run. */
void readers_end(void);

#endif
