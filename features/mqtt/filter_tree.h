/* A tree of topic filters, one node a level, that finds the subscriptions of a topic. Pure. */
#ifndef OTTLA_FEATURES_MQTT_FILTER_TREE_H
#define OTTLA_FEATURES_MQTT_FILTER_TREE_H

#include "base/list.h"
#include "base/view.h"

/* Starts zeroed, and holds no memory while it is empty. */
struct filter_tree {
    struct filter_node *nodes; /* by parent and level */
    size_t bytes;
};

/* Lives in a subscription. */
struct filter_entry {
    struct list_link link;
    struct filter_node *node;
};

/* The filter must be valid. */
void filter_tree_add(struct filter_tree *tree, struct view filter, struct filter_entry *entry);
void filter_tree_remove(struct filter_tree *tree, struct filter_entry *entry);

/* The entries of exactly this filter, or null. */
const struct list *filter_tree_find(const struct filter_tree *tree, struct view filter);

/* Visits each entry that matches a valid topic name. The tree must not change meanwhile. */
void filter_tree_match(const struct filter_tree *tree, struct view topic,
                       void (*visit)(void *context, struct filter_entry *entry), void *context);

#endif
