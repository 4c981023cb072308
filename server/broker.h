/* The root of the broker process: it owns the parts of the node, and starts and stops them. Only
 * server/, cli/ and tests include this header; the layers share broker/node.h. */
#ifndef OTTLA_SERVER_BROKER_H
#define OTTLA_SERVER_BROKER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/arena.h"
#include "broker/config/config.h"
#include "broker/config/listeners.h"
#include "broker/metadata/cluster_image.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/net/acceptor.h"
#include "broker/net/connection.h"
#include "broker/net/connection_quota.h"
#include "broker/net/shard.h"
#include "broker/peer/liveness.h"
#include "broker/peer/node_level.h"
#include "broker/peer/only_voter.h"
#include "broker/peer/places.h"
#include "server/memory_budget.h"
#include "storage/journal/journal.h"
#include "storage/log_dir.h"
#include "storage/log_writer.h"
#include "storage/flush/write_pacer.h"

/* Both are called again if the broker restarts itself. */
struct ready_listener {
    /* On shard 0, when the node begins to serve clients. It must not block. */
    void (*ready)(void *context, const struct broker *broker);
    /* On the main thread, when the shards have ended; also after a failed start. */
    void (*stopped)(void *context);
    void *context;
    /* Once, before the first start, when threads may be created. May be null. */
    void (*starting)(void *context);
    /* Before each start, with the new broker. May be null. */
    void (*created)(void *context, struct broker *broker);
    /* On shard 0, if `created` has set is_provisioning: local sockets are served now, and the node
     * gets ready with broker_admit_clients. It must not block. */
    void (*provision)(void *context, struct broker *broker);
};

struct server {
    struct broker node;

    /* The parts that `node` points to. */
    struct connection_limits connection_limits;
    struct connection_register connection_register;
    struct connection_quota connection_quota;
    struct liveness liveness;
    struct place own_place;
    struct meeting_places meeting_places;
    struct only_voter only_voter;
    struct node_level node_level;
    struct directory directory;

    struct acceptor *acceptors[LISTENER_LIMIT];
    int acceptor_count;
    bool accepting;
    bool has_several_dirs; /* now, or at an earlier start */
    struct memory_budget memory;
    struct service_memory *service_memory;      /* null before broker_configure */
    struct memory_trimmer trimmers[SHARDS_MAX]; /* each belongs to its shard */
    _Atomic uint64_t stop_asked_ms;             /* monotonic */
    _Atomic uint64_t stop_deadline_ms;          /* likewise */
    uint64_t started_ns;
    const struct ready_listener *ready_listener; /* null: none */
    struct disk_watchdog *watchdog;              /* null in a simulator */
};

/* The server that owns the node. */
static inline struct server *server_of(struct broker *broker)
{
    return container_of(broker, struct server, node);
}

/* Points the node of a zeroed server at its parts, and sets the callbacks between the layers. */
void server_wire(struct server *server);

/* Whether no feature has work left on the shard before it stops. */
bool server_drain_features(struct shard *shard);

/* What the replicas of each shard get at their opening. */
extern const struct replicas_listener server_replicas_listener;

/* False after an error in the log: a key is rejected, or a new broker has a mistyped vital one,
 * MQTT rules that a login bypasses, or a data directory whose disk is not mounted. */
bool broker_accepts_keys(const struct config *config);

/* Runs a broker until it is told to stop by SIGTERM or SIGINT. Exit code: 0 after a clean stop, 1
 * when it could not start; then one line in the log says why. `listener` may be null. */
int broker_run(const struct config *config, const struct feature_list *features,
               const struct ready_listener *listener);

/* A broker that is not open yet. With `threaded` false it starts no thread: who owns it runs its
 * shards, journal and log writer (simulation). The configuration must outlive it. */
struct broker *broker_new(const struct config *config, const struct feature_list *features,
                          bool threaded);

/* The first part of broker_open, which calls it unless that was done: reads the listeners and their
 * security. It opens no port and no data. On failure one line in the log says why. */
MUST_USE enum status broker_configure(struct broker *broker);

/* The second part: creates the event loops, and binds the listeners. */
MUST_USE enum status broker_bind(struct broker *broker);

/* Runs the checks of a start that need no data directory. On failure the log says why. */
MUST_USE bool broker_check_start(const struct config *config, const struct feature_list *features,
                                 bool binds_ports);

/* Opens ports, data directory and journal and starts the shards. On failure one line in the log
 * says why; stop and free it all the same. */
MUST_USE enum status broker_open(struct broker *broker);

/* On shard 0, once the node serves: accepts clients, and reports that it is ready. */
void broker_admit_clients(struct broker *broker);

/* On shard 0, or before it runs: starts the Kafka listeners' acceptors, unless they run. */
void broker_start_accepting(struct broker *broker);

/* Starts a controlled shutdown and returns; each shard ends its loop when it is done. */
void broker_begin_shutdown(struct broker *broker);

/* Ends connections, writes checkpoints for a bounded time, ends the shards. */
void broker_stop(struct broker *broker);

/* Releases a stopped broker; what was not written is in the journal. */
void broker_free(struct broker *broker);

#endif
