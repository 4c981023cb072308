/* Phase 4 of a scrape (snapshot.h): the age of the first unconsumed record at each committed
 * offset that is below its partition's end. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_LAG_AGES_H
#define OTTLA_FEATURES_HTTP_METRICS_LAG_AGES_H

#include <stdbool.h>

struct snapshot;

/* Starts the phase and returns true, or returns false if no group lags. */
bool lag_ages_request(struct snapshot *snapshot);

#endif
