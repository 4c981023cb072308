/* The metrics for a scrape without the right to see names. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_TOTALS_H
#define OTTLA_FEATURES_HTTP_METRICS_TOTALS_H

#include "features/http/metrics/exposition.h"

/* The gauge that says whether a scrape is such a one. */
void render_totals_only(struct exposition *out, bool is_so);

/* Copies the series whose labels have only values that the code chooses, and adds that gauge.
 * The caller frees its text. */
struct exposition exposition_totals(struct view text);

#endif
