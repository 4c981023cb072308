/* The container image's behaviour (docs/reference/image.md): it follows the rules of the common
 * Kafka images for environment variables, properties files and volumes, and drops privileges.
 *
 * The rules apply to every command that reads a broker's configuration, when OTTLA_IMAGE_ROOT is
 * set. The image sets it to "/"; tests name a directory that stands for the container's root. */
#ifndef OTTLA_CLI_CONTAINER_CONTAINER_H
#define OTTLA_CLI_CONTAINER_CONTAINER_H

#include "base/status.h"
#include "broker/config/config.h"

enum container_purpose {
    CONTAINER_SERVE,
    CONTAINER_MAINTAIN, /* format or recover the data directory */
    CONTAINER_INSPECT,  /* change nothing */
};

struct container;
struct plan;

/* A start command's own rule, which runs once the volume is known. It logs why it fails. */
struct container_rule {
    bool (*apply)(struct container_rule *rule, struct plan *plan, const struct config *config);
    /* Before the broker starts, once the process owns the data directory. */
    bool (*save)(struct container_rule *rule, const struct plan *plan);
};

/* Null outside the image. Release it with container_close. */
struct container *container_open(enum container_purpose purpose);

/* Normalizes the environment and updates `sources`, which gets the mounted properties file unless
 * it has one. `sources` must outlive the image. Logs the cause of a failure, as do those below. */
MUST_USE enum status container_prepare(struct container *container, struct config_sources *sources);

/* Replaces the configuration of those sources with the effective one. Unless the purpose is to
 * inspect, the data directory then exists and the process runs as its owner. `rule` may be null. */
MUST_USE enum status container_configure(struct container *container, struct container_rule *rule,
                                         struct config **config);

/* The cluster id for `format --ignore-formatted`. Start scripts pass a new random one at every
 * start, so the only controller of a cluster keeps the one that it has. */
const char *container_cluster_id(const struct container *container, const struct config *config,
                                 const char *wanted);

struct takeover_options;

/* takeover_command, with the stack's ZooKeeper. Returns the exit code. */
int container_take_over(struct container *container, const struct config *config,
                        const struct takeover_options *options);

/* Runs the broker; returns as broker_run. */
int container_serve(struct container *container, const struct config *config);

/* Null is allowed. */
void container_close(struct container *container);

/* `ottla container-configure`, the step that renders the properties files. */
int container_configure_main(int count, char **words);

/* `ottla container-health`, the image's health check; returns the exit code. */
int container_health_main(int count, char **words);

#endif
