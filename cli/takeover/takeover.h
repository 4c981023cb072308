/* Takes over the data directories of a single Kafka broker (docs/reference/takeover-and-export.md).
 * It runs before the node opens its storage, and leaves the directories of an ordinary stopped
 * node. Every failure is logged. */
#ifndef OTTLA_CLI_TAKEOVER_TAKEOVER_H
#define OTTLA_CLI_TAKEOVER_TAKEOVER_H

#include "broker/config/config.h"
#include "broker/quorum/quorum_file.h"
#include "storage/log_dir.h"

struct zookeeper;

enum takeover_action {
    TAKEOVER_START, /* before a broker starts: takes over if there is anything to take */
    TAKEOVER_RUN,   /* the same as a command, which prints its result */
    TAKEOVER_UNDO,
    TAKEOVER_FINISH,
};

struct takeover_options {
    enum takeover_action action;
    bool is_dry_run;
    struct zookeeper *zookeeper;  /* null: the configuration has the zookeeper.* settings */
    int32_t zookeeper_timeout_ms; /* goes with that session */
    /* This node as the only voter of a dynamic quorum. False, with a message, if it cannot be. */
    bool (*find_voters)(const struct config *config, struct arena *arena,
                        struct quorum_list *voters);
    /* False, with a message, if the broker would not start. Only a start tries its ports: another
     * command may run beside Kafka, or in another container. */
    bool (*check_start)(const struct config *config, bool binds_ports);
};

/* First completes an action that was interrupted. */
MUST_USE bool takeover_run(const struct config *config, const struct takeover_options *options);

/* Whether log.dirs has Kafka's data, or an interrupted takeover or undo. */
MUST_USE enum status takeover_is_pending(const struct config *config, bool *is_pending);

/* Whether the directory is Kafka's, is being taken over, or became a metadata directory that
 * way. */
MUST_USE enum status takeover_applies_to(const char *path, bool *applies);

/* The ids of such a directory. The cluster id is empty if only ZooKeeper has it. */
MUST_USE bool takeover_read_identity(const char *path, struct log_dir_identity *identity);

#endif
