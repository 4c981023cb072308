/* The state of a cluster that `ottla doctor` judges. */
#ifndef OTTLA_CLIENT_ADMIN_DOCTOR_FACTS_H
#define OTTLA_CLIENT_ADMIN_DOCTOR_FACTS_H

#include "client/admin/configs.h"
#include "client/admin/log_dirs.h"
#include "client/admin/mirrors/mirrors.h"
#include "client/admin/steering/open_transactions.h"
#include "client/admin/steering/topic_use.h"
#include "messages/extensions.h"

struct broker_facts {
    struct node_info node;
    const char *unreachable;            /* null, or why its advertised address does not respond */
    bool leads_elsewhere;               /* its address is that of another cluster */
    struct log_dir_infos dirs;          /* without their logs; none if they are unknown */
    struct describe_load_response load; /* with history and setup, if it has_sections */
    struct resource_config configs;     /* empty if they are unknown */
    const char *unknown;                /* null, or why its directories or its load are missing */
};

struct cluster_facts {
    int64_t now_ms;
    struct {
        struct broker_facts *items;
        int32_t count;
    } brokers; /* sorted by id */
    struct topic_infos topics;
    struct mirror_statuses mirrors;
    const char *mirror_failure; /* null, or why they are unknown */
    int32_t voter_count;        /* 0: unknown */
    struct strings voter_problems;
    bool lacks_controller;
    enum { BACKUPS_UNKNOWN, BACKUPS_NO_STORE, BACKUPS_FAILED, BACKUPS_LISTED } backups;
    const char *backup_failure;
    int64_t last_backup_ms;           /* of this cluster; 0: none */
    bool is_backup_partial;           /* that one */
    struct holders holders;           /* of the live findings about transactions */
    struct topic_uses waiting_topics; /* those with ottla.retention.groups */
    struct resource_configs shrunk;   /* of the topics with replicas that are not in sync */
};

/* Fails only if the brokers or the topics cannot be listed. Each further request gets `wait_ms`. */
MUST_USE bool doctor_gather(struct client *client, struct arena *arena, int32_t wait_ms,
                            struct cluster_facts *facts);

/* Gathers only what doctor_live_findings needs, with one request to each broker. */
MUST_USE bool doctor_gather_live(struct client *client, struct arena *arena,
                                 struct cluster_facts *facts, bool *is_complete);

#endif
