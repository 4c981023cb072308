/* The simulator of consumer, share and streams groups: the world around one coordinator. */
#ifndef OTTLA_TESTS_UNIT_BROKER_COORDINATOR_GROUP_SIM_GROUPS_H
#define OTTLA_TESTS_UNIT_BROKER_COORDINATOR_GROUP_SIM_GROUPS_H

#include "broker/coordinator/group/modern/group.h"

/* Topic 0 and the changelog are those of the streams group, and never change. */
enum { TOPICS = 4, CHANGELOG = 3, PARTITIONS_MAX = 16, INCARNATIONS = 64, CLIENTS = 14 };

enum client_kind { CONSUMER, STATIC_CONSUMER, CLASSIC, SHARE, STREAMS };

/* Sets of partitions have a bit mask for each topic id that was ever made. */
struct client {
    enum client_kind kind;
    bool is_running;
    bool is_waiting;
    bool needs_sync; /* classic */
    char id[64];
    char instance[8];
    int32_t epoch;
    unsigned topics; /* a bit for each topic name */
    bool uses_pattern;
    uint32_t owned[INCARNATIONS];
    uint32_t wanted[INCARNATIONS]; /* its last assignment */
    uint32_t standby;
    char followers[CLIENTS][64]; /* of a classic leader */
    int32_t follower_count;
    struct arena arena;
};

struct world {
    uint64_t seed;
    uint64_t random;
    int64_t now_ms;
    bool has_faults;
    struct coordinator *machine;
    struct coordinator_topic topics[TOPICS]; /* no partitions: deleted */
    int incarnations;
    uint64_t topics_version;
    uint32_t share_state[INCARNATIONS];
    struct client clients[CLIENTS];
    struct client admin;
    int16_t admin_error;
    uint64_t responses, failovers, classic_syncs;
};

/* A random number below the bound. */
unsigned world_below(struct world *world, unsigned bound);

/* Ends the run unless the condition holds. */
void world_check(const struct world *world, bool condition, const char *what);

/* Sends a request, which is in the client's arena. */
void world_send(struct world *world, struct client *client, enum api_key api, int16_t version,
                const void *request);

/* sim_group_clients.c: the client's group. */
struct view client_group(const struct client *client);

/* Starts a client afresh, with a new member id. */
void client_start(struct world *world, struct client *client);

/* Sends its next request, or the one that leaves the group. */
void client_step(struct world *world, struct client *client);
void client_leave(struct world *world, struct client *client);

/* Acts on a response. */
void client_take(struct world *world, struct client *client, enum api_key api,
                 const void *response);

/* Sends DeleteGroups, or a random change of the share group's offsets. */
void admin_delete(struct world *world, struct view group);
void admin_change_offsets(struct world *world);

#endif
