/* The metrics of MQTT, on a node with a listener or with state of it. */
#ifndef OTTLA_FEATURES_MQTT_METRICS_H
#define OTTLA_FEATURES_MQTT_METRICS_H

struct exposition;
struct snapshot;

/* On the HTTP thread. */
void render_mqtt(struct exposition *out, const struct snapshot *snapshot);

#endif
