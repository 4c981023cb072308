/* A link that stays broken. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LINKS_BROKEN_LINK_H
#define OTTLA_TESTS_SIM_CLUSTER_LINKS_BROKEN_LINK_H

/* Cuts the path between two random nodes, in one direction or both, until network_heal. */
void broken_link_cut(void);

/* Does that in a whole cluster, in which nothing else is wrong. Every broker must then name the
 * same working leaders. Nothing may flap, not even when the link is repaired. */
void broken_link_check(void);

#endif
