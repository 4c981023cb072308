/* An idempotent and a transactional producer of a topic with delayed delivery. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_DELAY_DELAY_WRITER_H
#define OTTLA_TESTS_SIM_CLUSTER_DELAY_DELAY_WRITER_H

#include <stdbool.h>

/* Starts them if the seed has them. */
void delay_writers_start(void);

/* Whether they have stopped, with no request in flight. */
bool delay_writers_are_done(void);

#endif
