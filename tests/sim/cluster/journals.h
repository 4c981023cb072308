/* Journals outside their data directories, in four of eleven seeds. A start may move them, and a
 * node may lose them or get an older one. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_JOURNALS_H
#define OTTLA_TESTS_SIM_CLUSTER_JOURNALS_H

#include <stdbool.h>

struct group;
struct sim_node;

enum { JOURNALS_SETTINGS = 2 };

/* The settings of the node's next start; returns their count. */
int journals_settings(struct sim_node *node, const char **settings);

/* Kills the node, which loses some journals; with `of_metadata` that directory's among them. One on
 * a device is declared lost, and another one is found empty. False: nothing has happened. */
bool journals_lose(struct sim_node *node, bool of_metadata);

/* Before a start opens its disk: after such a loss, up to three starts lose their power. */
void journals_tear_start(struct sim_node *node);

/* A replica is opened: its directory must still know of a loss whose mark was not removed. */
void journals_check_open(const struct group *group);

#endif
