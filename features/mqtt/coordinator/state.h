/* The MQTT coordinator's state, private to its files. */
#ifndef OTTLA_FEATURES_MQTT_COORDINATOR_STATE_H
#define OTTLA_FEATURES_MQTT_COORDINATOR_STATE_H

#include <uthash.h>

#include "base/list_each.h"
#include "broker/coordinator/common/timers.h"
#include "features/mqtt/coordinator/machine.h"
#include "protocol/mqtt/record.h"

/* The first byte of a record's key; a name follows. That of a part starts with its number. */
enum mqtt_key {
    KEY_SESSION,
    KEY_SUBSCRIPTIONS,
    KEY_PROGRESS,
    KEY_GROUP,
    KEY_WILL,
    KEY_RETAINED,
    KEY_SUBSCRIPTIONS_PART
};

enum { TIMER_LEASE, TIMER_SESSION, TIMER_RETAINED };

/* An owned copy of a record's value. */
struct stored {
    uint8_t *data;
    size_t length;
};

/* The connections of one shard of one process. They end together when its requests stop. */
struct lease {
    UT_hash_handle hh;
    int64_t id;
    int64_t sequence;
    int32_t count;
    struct list sessions;
    struct coordinator_timer timer;
};

struct session {
    UT_hash_handle hh;
    struct view id;
    struct stored values[KEY_PROGRESS + 1];
    struct subscription_parts *parts; /* in place of values[KEY_SUBSCRIPTIONS]; may be null */
    struct mqtt_session state;        /* decoded from values[KEY_SESSION] */
    struct lease *lease;              /* null: offline */
    struct list_link link;
    struct list memberships;
    struct coordinator_timer timer;
    uint8_t id_bytes[];
};

struct retained {
    struct view topic;
    struct stored value;
    struct coordinator_timer timer;
};

struct mqtt_machine {
    struct mqtt_machine_host host;
    struct mqtt_usage usage;
    int64_t now_ms;
    struct coordinator_timers timers;
    struct session *sessions;
    struct lease *leases;
    struct shared_group *groups;
    struct list dirty_groups;
    struct due_will *wills;
    struct due_will *wills_by_client; /* a client id may have several */
    struct list uncommitted_wills;
    struct buffer retained; /* struct retained *, sorted by topic */
    struct buffer records;  /* struct coordinator_record, of the next batch */
    struct arena record_bytes;
    size_t dirty_bytes; /* an estimate for the dirty groups */
    uint64_t batch_id;  /* of the last append */
    struct buffer scratch;
};

static inline struct view stored_view(struct stored stored)
{
    return (struct view){stored.data, stored.length};
}

/* machine.c. Replaces a copy and updates the total; the null view frees it. */
void mqtt_store(struct stored *stored, struct view value, size_t *total_bytes);

/* Adds a record to the next batch. */
void mqtt_emit(struct mqtt_machine *machine, enum mqtt_key kind, struct view name,
               struct view value);

/* Appends the next batch if it is large. Only between atomic changes. */
void mqtt_flush_if_large(struct mqtt_machine *machine);

/* Stores a will for publication after the commit. */
void mqtt_will_is_due(struct mqtt_machine *machine, int64_t id, struct view will);

/* sessions.c: the machine's events, for sessions and leases. */
bool mqtt_sessions_replay(struct mqtt_machine *machine, enum mqtt_key kind, struct view name,
                          struct view value);
void mqtt_sessions_loaded(struct mqtt_machine *machine);
void mqtt_sessions_free(struct mqtt_machine *machine);
void mqtt_session_timeout(struct mqtt_machine *machine, struct session *session);
struct lease *mqtt_lease_renew(struct mqtt_machine *machine, int64_t id);
void mqtt_lease_timeout(struct mqtt_machine *machine, struct lease *lease);
enum mqtt_reason mqtt_session_run(struct mqtt_machine *machine, struct lease *lease,
                                  const struct mqtt_state_request_operation *operation,
                                  struct arena *arena, struct mqtt_state_response_result *result);

/* Changes one of the session's records, unless it has that value. */
void mqtt_session_write(struct mqtt_machine *machine, struct session *session, enum mqtt_key kind,
                        struct view value);

/* subscriptions.c. The session's list, which points into the session and the arena. */
struct mqtt_subscriptions mqtt_stored_subscriptions(const struct session *session,
                                                    struct arena *arena);

/* The same, encoded in the arena. The null view if none was stored. */
struct view mqtt_stored_subscriptions_copy(struct mqtt_machine *machine,
                                           const struct session *session, struct arena *arena);

/* The stored bytes that the operation's subscriptions replace. */
size_t mqtt_replaced_bytes(const struct session *session, struct view parts);

/* Replaces these parts of the list; without parts all of it. Updates the session's groups. */
void mqtt_write_subscriptions(struct mqtt_machine *machine, struct session *session,
                              struct view subscriptions, struct view parts);

/* Changes a part without a record. */
void mqtt_set_part(struct mqtt_machine *machine, struct session *session, uint8_t part,
                   struct view value);

/* groups.c: the machine's events, for shared subscriptions. */
bool mqtt_groups_replay(struct mqtt_machine *machine, struct view name, struct view value);
void mqtt_groups_flush(struct mqtt_machine *machine);
void mqtt_groups_free(struct mqtt_machine *machine);

/* Joins and leaves groups to match the session's stored subscriptions. */
void mqtt_groups_update(struct mqtt_machine *machine, struct session *session);

/* Takes back the messages of a session whose connection has ended. */
void mqtt_groups_release(struct mqtt_machine *machine, struct session *session, bool is_ending);

/* Removes the entries that the member's saved progress now has. */
void mqtt_group_settle(struct mqtt_machine *machine, struct session *session,
                       const struct mqtt_state_request_share *share);

/* Assigns the offered records. Returns an MqttGroup with the member's entries, in the arena. */
struct view mqtt_group_assign(struct mqtt_machine *machine, struct session *session,
                              const struct mqtt_state_request_share *share, struct arena *arena);

/* retained.c. Stores an MqttMessage, or removes it for the null view, without a record. */
bool mqtt_retained_set(struct mqtt_machine *machine, struct view topic, struct view value);

/* The message at this index, in the order of topics. */
struct retained *mqtt_retained_at(const struct mqtt_machine *machine, size_t index);

/* One page of matches. The result's body is the topic to continue after, or null at the end. */
void mqtt_retained_lookup(struct mqtt_machine *machine,
                          const struct mqtt_state_request_operation *lookup, struct arena *arena,
                          struct mqtt_state_response_result *result);

#endif
