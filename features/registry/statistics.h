/* The figures of the registry's metrics. Safe from every thread. */
#ifndef OTTLA_FEATURES_REGISTRY_STATISTICS_H
#define OTTLA_FEATURES_REGISTRY_STATISTICS_H

#include "features/registry/store.h"

struct statistics {
    pthread_mutex_t lock;
    struct registry_figures figures;
};

/* Counts a call that has its status. */
void statistics_count(struct statistics *statistics, const struct http_api_call *call);

/* The catalog is as of the last request, or of the last sample while it is being changed. */
struct registry_figures statistics_sample(struct statistics *statistics, struct store *store);

#endif
