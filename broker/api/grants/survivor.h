/* Decides from a survey whether a partition group needs an unclean election, and who is to win. */
#ifndef OTTLA_BROKER_API_GRANTS_SURVIVOR_H
#define OTTLA_BROKER_API_GRANTS_SURVIVOR_H

#include "broker/api/grants/survey.h"

/* Sets `survivor`, `obstacle` and `has_majority` from the states of the replicas. */
void survivor_choose(struct surveyed_group *group);

#endif
