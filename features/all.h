/* The optional features, each of which its folder defines in feature.c. */
#ifndef OTTLA_FEATURES_ALL_H
#define OTTLA_FEATURES_ALL_H

#include "broker/feature.h"

extern const struct node_feature backup_feature;
extern const struct node_feature balance_feature;
extern const struct node_feature consumption_feature;
extern const struct node_feature http_feature;
extern const struct node_feature mirror_feature;
extern const struct node_feature mqtt_feature;
extern const struct node_feature queues_feature;

#endif
