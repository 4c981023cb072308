/* The features of the program. */
#ifndef OTTLA_SERVER_FEATURE_LIST_H
#define OTTLA_SERVER_FEATURE_LIST_H

#include "broker/feature.h"

extern const struct feature_list all_features;

#endif
