/* The metrics of the consumption archive. */
#ifndef OTTLA_FEATURES_CONSUMPTION_METRICS_H
#define OTTLA_FEATURES_CONSUMPTION_METRICS_H

struct exposition;
struct snapshot;

/* On the HTTP thread. */
void render_consumption(struct exposition *out, const struct snapshot *snapshot);

#endif
