/* Listing, describing, creating, growing and deleting topics. */
#ifndef OTTLA_CLIENT_ADMIN_TOPICS_H
#define OTTLA_CLIENT_ADMIN_TOPICS_H

#include "client/admin/list_call.h"
#include "client/admin/partitions.h"

/* The replicas of consecutive partitions. */
struct replica_lists {
    struct ints *items;
    int32_t count;
};

struct new_topic {
    const char *name;
    int32_t partitions;              /* -1: the broker's default */
    int16_t replication_factor;      /* -1: the broker's default */
    struct replica_lists assignment; /* if not empty, both numbers are -1 */
    struct props configs;
    bool validates_only;
    bool may_have_fewer; /* Ottla then adds the other replicas when it has the brokers */
};

struct topic_growth {
    const char *name;
    int32_t total;                     /* of partitions */
    const struct replica_lists *added; /* the replicas of the new partitions; may be null */
};

/* The names of all topics. */
MUST_USE bool admin_list_topics(struct client *client, struct arena *arena, bool includes_internal,
                                struct strings *names);

/* The named topics from a Metadata request. The first topic error fails the operation. */
MUST_USE bool admin_describe_topics(struct client *client, struct arena *arena,
                                    struct strings names, struct topic_infos *topics);

/* The same with eligible leader replicas, if the broker supports DescribeTopicPartitions
 * (KIP-966). `page_size` limits the partitions of one response. */
MUST_USE bool admin_describe_topics_paged(struct client *client, struct arena *arena,
                                          struct strings names, int32_t page_size,
                                          struct topic_infos *topics);

/* The fewest replicas of any partition, since a reassignment adds some for a while. */
int32_t admin_replication_factor(const struct topic_info *topic);

/* Creates topics, and waits until the bootstrap broker lists them. The first one's `validates_only`
 * holds for all. */
struct list_result *admin_create_topics(struct client *client, struct arena *arena,
                                        const struct new_topic *topics, int32_t count);

/* The same for one topic, whose failure becomes the client's. */
MUST_USE bool admin_create_topic(struct client *client, struct arena *arena,
                                 const struct new_topic *topic);

/* Raises partition counts, and waits likewise. */
struct list_result *admin_grow_topics(struct client *client, struct arena *arena,
                                      const struct topic_growth *topics, int32_t count);

/* The same for one topic, whose failure becomes the client's. */
MUST_USE bool admin_create_partitions(struct client *client, struct arena *arena, const char *topic,
                                      int32_t total);

/* Deletes topics, and waits likewise. */
struct list_result *admin_delete_topics(struct client *client, struct arena *arena,
                                        struct strings names);

#endif
