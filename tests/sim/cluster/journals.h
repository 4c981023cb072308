/* Journals outside their data directories, in four of eleven seeds. A start may move them, and a
 * node may lose them or get an older one. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_JOURNALS_H
#define OTTLA_TESTS_SIM_CLUSTER_JOURNALS_H

#include <stdbool.h>

struct sim_node;

enum { JOURNALS_SETTINGS = 2 };

/* The settings of the node's next start; returns their count. */
int journals_settings(struct sim_node *node, const char **settings);

/* Kills the node, ruins some of its journals and declares them lost. False if it has none outside
 * its directories. */
bool journals_lose(struct sim_node *node);

#endif
