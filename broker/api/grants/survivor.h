/* Decides from a survey whether a partition group needs an unclean election, and who is to win.
 *
 * It needs none if the replicas include a voter and a majority that would elect it. Otherwise
 * the one with the latest term wins, and then the one with the most records. The term of a
 * recovering replica counts only in a group with one partition, because it copies one at a time. */
#ifndef OTTLA_BROKER_API_GRANTS_SURVIVOR_H
#define OTTLA_BROKER_API_GRANTS_SURVIVOR_H

#include "broker/api/grants/survey.h"

/* Sets `survivor`, `obstacle` and `has_majority` from the states of the replicas. */
void survivor_choose(struct surveyed_group *group);

#endif
