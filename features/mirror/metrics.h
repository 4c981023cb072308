/* The metrics of mirrors. */
#ifndef OTTLA_FEATURES_MIRROR_METRICS_H
#define OTTLA_FEATURES_MIRROR_METRICS_H

struct exposition;
struct snapshot;

/* On the HTTP thread. */
void render_mirrors(struct exposition *out, const struct snapshot *snapshot);

#endif
