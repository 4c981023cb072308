/* The state that all layers of a node share: identity, configuration, shards and lifecycle flags.
 *
 * Every other part is a pointer to a forward-declared struct, so a file includes the headers of the
 * parts that it uses. server/ owns the parts and sets the callbacks through which a layer reaches
 * those above it. A field is set before the shards run and constant afterwards, or is thread-safe.
 */
#ifndef OTTLA_BROKER_NODE_H
#define OTTLA_BROKER_NODE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/uuid.h"
#include "broker/config/config.h"
#include "broker/config/listeners.h"
#include "broker/data_dir.h"
#include "broker/feature.h"
#include "broker/metadata/cluster_image.h"

enum { SHARDS_MAX = 64 };

struct broker {
    /* Identity and configuration */
    const struct config *config;
    struct arena arena; /* for values derived from the configuration */
    bool threaded;      /* false: a simulator runs the work of the threads */
    int32_t node_id;
    const char *cluster_id;
    const char *rack;                 /* null: none */
    char *data_path;                  /* of the metadata directory */
    struct uuid controller_directory; /* the directory id on a controller; else zero */
    struct cluster_broker self;       /* this process as it registers, with the bound ports */
    struct listeners listeners;
    struct feature_list features;

    /* The controller quorum at startup; see cluster_voters for the current one */
    struct quorum_voter *voters;
    int voter_count;
    struct quorum_voter *first_voters; /* of an empty metadata log */
    int first_voter_count;
    bool in_cluster;       /* false: single-node mode */
    bool joins_new_quorum; /* at its start, after it has moved its data aside */
    bool changes_voters;   /* a dynamic quorum (controller.quorum.bootstrap.servers) */

    struct shard *shards;
    int shard_count;

    /* Lifecycle */
    atomic_bool serving;         /* client requests run; before that they are parked */
    atomic_bool is_provisioning; /* it serves, but is not ready before ottla.init.file is applied */
    atomic_bool
        is_leaving; /* from shortly before `stopping`: it takes no leadership by a transfer */
    atomic_bool stopping;
    atomic_bool closing;           /* leadership is transferred: no partition group opens or ends */
    atomic_int handing_over;       /* shards that still transfer leadership at shutdown */
    _Atomic uint64_t full_link_ms; /* while it stops: when a link last delivered from a backlog */
    atomic_bool is_joined;         /* another node contacted this one in single-node mode */
    atomic_bool keeps_metadata;    /* the local metadata log is not empty (PeerHello) */
    atomic_int groups_catching_up; /* recovering replicas */
    _Atomic int storage_failure;   /* enum status of the metadata directory */
    atomic_bool metadata_is_unread; /* that failure was a read of the metadata log */
    int stored_voter_count;         /* in the quorum file of a dynamic quorum; shard 0 uses it */
    uint64_t groups_before; /* partition groups below this id predate this process's registration */
    bool has_older_disk;    /* an earlier process of this broker ran with other data than these */
    atomic_bool
        has_unchecked_replica;  /* one did not open, so the next process must know that too */
    atomic_int unstored_checks; /* replicas whose journal does not know of the older disk yet */

    /* security/ */
    struct node_security *security;

    /* authorizer/ */
    const struct authorizer *authorizer; /* null: none */

    /* quota/ */
    struct quota_ledger *quotas;

    /* storage/ */
    struct data_dir *dirs;
    int dir_count;
    struct dir_table *dir_table; /* null if the node has only ever had one directory */
    struct log_dir *log_dir;     /* that of dirs[METADATA_DIR] */

    /* net/ */
    struct client_memory *client_memory;
    struct client_rates *client_rates; /* null in a simulator */
    struct connection_limits *connection_limits;
    struct connection_register *connection_register;
    struct connection_quota *connection_quota;
    const struct connection_handler *connection_handler;
    struct thread_pool *workers; /* net/workers.h */

    /* peer/ */
    struct liveness *liveness;
    struct place *own_place;               /* port 0: not advertised in PeerHello */
    struct meeting_places *meeting_places; /* the bootstrap servers */
    struct only_voter *only_voter;
    struct node_level *node_level;
    struct histories *histories; /* null in single-node mode */
    struct directory *directory;
    const struct peer_listener *peer_listener;

    /* replica/ */
    struct admission *admission;
    struct throttle *throttle;
    struct first_sequences *first_sequences;
    struct scrubber *scrubber;
    int64_t cleaner_map_bytes;  /* of memory_budget */
    atomic_int diverged_groups; /* replicas that differ from their leader's */
    struct remote_node *remote; /* null without a remote store */

    /* diagnostics/ */
    struct diagnostics *diagnostics; /* null in a simulator */
    atomic_llong listing_bytes;      /* the unused part of memory_budget.listing_bytes */

    /* request/ */
    const struct request_dispatcher *dispatcher;
    const struct declared_topics *declared_topics; /* null: none */

    /* api/ */
    struct fault_table *faults; /* null outside `ottla dev` */

    /* retention/ */
    struct disk_limit *_Atomic disk_limit; /* null until there is one */

    /* The state of features/, which is null without them */
    struct http_server *http;               /* null: the node serves no HTTP */
    const struct schema_directory *schemas; /* likewise */
    struct detail_counters *details;        /* one for each shard, or null */
    struct balancer *balancer;              /* on shard 0; null until it is first needed */
    struct mirrors *mirrors;
    struct mqtt_node *mqtt;

    /* quorum/; all on shard 0 */
    struct metadata_log *metadata;
    struct registration *registration; /* null in single-node mode and on a controller-only node */
    struct departure *departure;       /* null except during a controlled shutdown */
    void (*opened)(struct broker *broker); /* every partition group found at startup is open */
    void (*ready)(struct broker *broker);  /* the broker is registered and may serve clients */
};

#endif
