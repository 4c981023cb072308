/* The data that a node keeps for the console's charts and for `ottla doctor`: its load over the
 * last hour, its open listeners, slow requests and changes. Functions are safe from every thread,
 * unless they take a shard. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_DIAGNOSTICS_H
#define OTTLA_BROKER_DIAGNOSTICS_DIAGNOSTICS_H

#include <stdbool.h>

#include "base/arena.h"
#include "broker/diagnostics/load_ring.h"

struct broker;
struct change_log;
struct diagnostics;
struct listener;
struct shard;
struct slow_requests;

/* A listening socket of any protocol. Its views and its context live as long as the node. */
struct open_listener {
    struct view name;
    struct view host;
    struct view advertised_host; /* null: none */
    struct tls_context *tls;     /* null: none */
    bool has_login;              /* by SASL or by a client certificate */
};

/* diagnostics_free accepts null. */
struct diagnostics *diagnostics_new(void);
void diagnostics_free(struct diagnostics *diagnostics);

/* Takes the shard's part of a reading or an inspection when one is due. On the shard's thread. */
void diagnostics_tick(struct shard *shard, uint64_t now_ms);

/* On shard 0: brings the findings of node_checks.h up to date. On another: nothing. */
void diagnostics_check_node(const struct shard *shard);

/* The node's list. */
struct change_log *diagnostics_changes(const struct diagnostics *diagnostics);

/* The place of the shard's table, which starts null. */
struct slow_requests **diagnostics_slow_requests(const struct shard *shard);

/* The node's table of address_hints.h. */
struct address_hints *diagnostics_address_hints(const struct diagnostics *diagnostics);

/* The time that the shard's recent topic traffic spans. On the shard's thread. */
uint64_t diagnostics_traffic_window_ms(const struct shard *shard, uint64_t now_ms);

/* Adds the shard's counters to a reading. On the shard's thread. */
void diagnostics_read_shard(const struct shard *shard, struct load_reading *reading);

/* Sets the disk space of a reading. */
void diagnostics_read_space(const struct broker *broker, struct load_reading *reading);

/* Notes a listener, unless `diagnostics` is null. */
void diagnostics_add_listener(struct diagnostics *diagnostics, struct open_listener listener);

/* The same for one of the node's Kafka listeners, during the start. */
void diagnostics_add_kafka_listener(struct broker *broker, const struct listener *listener);

/* Copies of the listeners, and of the readings, oldest first. The arena must have room. */
struct open_listener *diagnostics_listeners(struct diagnostics *diagnostics, struct arena *arena,
                                            int32_t *count);
struct load_reading *diagnostics_history(struct diagnostics *diagnostics, struct arena *arena,
                                         int32_t *count);

/* The oldest and the newest reading; zeroed without any. */
void diagnostics_history_ends(struct diagnostics *diagnostics, struct load_reading *first,
                              struct load_reading *last);

#endif
