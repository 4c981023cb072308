/* The state that consumer, share and streams groups have in common, and the steps on it.
 *
 * A request changes the state at once and notes the changed records. A group has at most one batch
 * in flight, with all changes since its last commit, so the log always holds a state that the group
 * once had. A response waits until the state that it shows is committed. After a failed append the
 * group rejects requests and repeats the append; nothing is undone.
 *
 * Describe and list requests do not wait. Changes that exceed one batch (8 MiB) are split; after
 * a failover between the parts, two members may be listed for a partition that the first has
 * already released.
 *
 * A table of claims says who holds a partition. Share members claim nothing. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_MODERN_GROUP_H
#define OTTLA_BROKER_COORDINATOR_GROUP_MODERN_GROUP_H

#include "broker/coordinator/group/modern/assignment.h"
#include "broker/coordinator/group/modern/host.h"
#include "broker/coordinator/group/modern/modern.h"
#include "broker/coordinator/group/modern/record_map.h"

enum { EPOCH_JOIN = 0, EPOCH_LEAVE = -1, EPOCH_STATIC_LEAVE = -2, EPOCH_FIRST = 1 };

/* The values are those of a consumer group's records. */
enum member_state { MEMBER_STABLE, MEMBER_UNREVOKED, MEMBER_UNRELEASED };

enum modern_timer { TIMER_SESSION, TIMER_REVOCATION, TIMER_APPEND_RETRY };

enum consumer_assignor { ASSIGNOR_UNIFORM, ASSIGNOR_RANGE, ASSIGNOR_COUNT };

#define MODERN_HIDDEN_TOPICS "The group uses topics that the client may not describe."

#define CLASSIC_METADATA consumer_group_member_metadata_value_classic_member_metadata
#define CLASSIC_PROTOCOL consumer_group_member_metadata_value_classic_protocol

struct modern_member {
    UT_hash_handle hh;
    UT_hash_handle hh_instance;
    struct modern_group *group;
    struct view id;
    /* The member's metadata record, and its fields. A share member fills a part of `metadata`; a
     * streams member too, and has the rest in `streams`. Topic names are sorted. */
    struct kept_value record;
    struct consumer_group_member_metadata_value metadata;
    struct streams_member *streams;
    int32_t epoch;
    int32_t previous_epoch;
    enum member_state state;
    struct assignment assigned;
    struct assignment revoking;
    struct assignment target;
    uint64_t process; /* a hash of a streams member's process id */
    struct coordinator_timer session;
    struct coordinator_timer revocation; /* also the join and sync timeout of a classic member */
};

/* A topic name that members subscribe to, directly or by a pattern. */
struct subscribed_name {
    UT_hash_handle hh;
    struct view name;
    size_t references;
    struct uuid id;
    int32_t partition_count; /* 0: there is no such topic */
    int32_t index;           /* in the assignor's input */
};

struct subscribed_pattern {
    UT_hash_handle hh;
    struct view expression;
    size_t references;
    struct kept_value record;
    struct consumer_group_regular_expression_value value; /* its topics are sorted */
    bool is_checked;                                      /* matched since the load */
};

struct modern_group {
    UT_hash_handle hh;
    struct modern_groups *all;
    const struct modern_type *type;
    struct view id;
    int32_t epoch;
    int32_t assignment_epoch;
    int64_t metadata_hash; /* of the inputs of the assignment, other than the members */
    /* Unless it is positive, the next assignment need not wait. In an empty group it is minus
     * emptied_ms, which no record has a field for. */
    int64_t assignment_ms;
    int64_t emptied_ms; /* when its last member last left; 0: unknown */
    int64_t changed_ms; /* when an epoch last rose */
    bool is_logged_stable;
    struct last_rebalance last_rebalance;
    struct modern_member *members;   /* by id, in order of arrival */
    struct modern_member *instances; /* by instance id */
    size_t classic_count;
    size_t reconciled_count;
    size_t votes[ASSIGNOR_COUNT];
    struct claim *claims; /* reconcile.c */
    struct subscribed_name *names;
    struct subscribed_pattern *patterns;
    uint64_t topics_version; /* of the last refresh */
    bool needs_refresh;
    struct share_state *share;
    struct streams_group *streams;

    struct record_map pending;   /* changes that are not yet appended */
    struct record_map in_flight; /* those of the batch in flight */
    struct list_link dirty;      /* in modern_groups.dirty */
    uint64_t changes;            /* counts the changes */
    uint64_t appended_changes;
    struct list waiting;  /* struct modern_call: responses that wait for a commit */
    struct list deferred; /* struct modern_call: requests that wait for the group to be free */
    bool has_failed;      /* its last append did */
    struct coordinator_timer retry;
    bool is_ending;  /* it goes when its tombstones are committed */
    uint64_t ticket; /* of its remote call in flight; 0: none */
};

struct modern_groups {
    struct coordinator *coordinator;
    struct modern_group *groups;
    struct loaded_group *loading; /* load.c */
    struct list dirty;
    struct coordinator_timers timers;
};

/* A request, from its arrival to its response. It lives in the request's arena. */
struct modern_call {
    struct list_link link;
    struct modern_groups *all;
    struct coordinator_context context;
    enum api_key api;
    const void *request;
    void *response;       /* starts with the defaults */
    uint64_t changes;     /* that must be committed before the response */
    size_t request_bytes; /* of a heartbeat or JoinGroup, once heartbeat_fits has run */
    bool is_out_of_space; /* the arena could not hold the response */
    int32_t epoch;        /* AlterShareGroupOffsets: the group epoch that it started */
    bool has_ended_group; /* DeleteGroups */
    struct view origin;   /* SeekGroup */
};

struct modern_key_types {
    int16_t group, member, target_epoch, target, current;
};

/* The differences between the group types. */
struct modern_type {
    const char *name;  /* in ListGroups, as type and as protocol type */
    const char *title; /* at the start of a sentence */
    struct modern_key_types keys;
    enum config_key session_timeout, heartbeat_interval, assignment_interval, max_size;
    bool is_exclusive; /* a partition has one owner */
    /* Create and release the type's own state. Null: it has none. */
    void (*open)(struct modern_group *group);
    void (*close)(struct modern_group *group);
    /* Note the group's epoch record, and a member's current and target assignment. */
    void (*save_group)(struct modern_group *group);
    void (*save_current)(struct modern_member *member);
    void (*save_target)(struct modern_member *member);
    /* Fills member->metadata from member->record. */
    void (*read_member)(struct modern_member *member);
    /* Takes a decoded record at the load. `member` is null for a record of the whole group. */
    void (*load)(struct modern_group *group, struct modern_member *member, int16_t key_type,
                 struct view value);
    /* The new metadata_hash. */
    uint64_t (*refresh)(struct modern_group *group);
    /* Computes the target assignment of all members, with modern_set_target. */
    void (*assign)(struct modern_group *group);
    /* The result of its remote call. Null: it makes none. */
    void (*call_done)(struct modern_group *group, const void *response);
};

extern const struct modern_type consumer_group_type;
extern const struct modern_type share_group_type;
extern const struct modern_type streams_group_type;

/* The time of the event, and the services of struct modern_host. */
int64_t modern_now(const struct modern_group *group);
int64_t modern_number(const struct modern_groups *all, struct view group, enum config_key key);
struct view modern_text(const struct modern_groups *all, struct view group, enum config_key key);
bool modern_topic(const struct modern_groups *all, struct view name,
                  struct coordinator_topic *topic);
bool modern_topic_by_id(const struct modern_groups *all, struct uuid id,
                        struct coordinator_topic *topic);
uint64_t modern_topics_version(const struct modern_groups *all);
void modern_call_remote(struct modern_group *group, enum api_key api, const void *request,
                        void *token);

/* group.c: a new group without members or records, and its release. */
struct modern_group *modern_group_new(struct modern_groups *all, const struct modern_type *type,
                                      struct view id);
void modern_group_free(struct modern_group *group);

/* Kafka's name of the group's state. */
const char *modern_state_name(const struct modern_group *group);

/* Whether all members have their target assignment of the group epoch. */
bool modern_is_stable(const struct modern_group *group);

/* Raises the group epoch, which asks for a new assignment. */
void modern_bump_epoch(struct modern_group *group, const char *reason, struct view member);

/* Sets the assignment epoch and notes its record. */
void modern_set_assignment_epoch(struct modern_group *group, int32_t epoch, int64_t time_ms);

/* Notes tombstones for all its records. The group goes when they are committed. */
void modern_end(struct modern_group *group);

/* member.c: the member, or null. */
struct modern_member *modern_member(const struct modern_group *group, struct view id);
struct modern_member *modern_static_member(const struct modern_group *group, struct view instance);

/* A new member without records, and its release. */
struct modern_member *modern_member_new(struct modern_group *group, struct view id);
void modern_member_free(struct modern_member *member);

/* Whether it uses JoinGroup and SyncGroup. */
bool modern_is_classic(const struct modern_member *member);

/* Takes an encoded metadata record, without noting it. Returns whether the subscription changed. */
bool modern_member_take(struct modern_member *member, struct view record);

/* Takes a metadata value and notes it if it differs. Returns whether the subscription changed. */
bool modern_member_update(struct modern_member *member, const struct message_type *type,
                          const void *value);

/* Gives a static member the id of its successor, in epoch 0. */
void modern_member_replace(struct modern_member *member, struct view id);

/* Restart the session timer, and start the revocation timer. */
void modern_touch(struct modern_member *member);
void modern_await(struct modern_member *member);

/* Removes a member. modern_members_left must follow. */
void modern_remove(struct modern_member *member);
void modern_members_left(struct modern_group *group, const char *reason, struct view member);

/* reconcile.c: brackets a change of a member's epoch, state, process, or assigned or revoking
 * partitions, and keeps the group's counts and owners in step. */
void modern_unclaim(struct modern_member *member);
void modern_claim(struct modern_member *member);

/* Whether the member has finished the steps to the assignment epoch. */
bool modern_is_reconciled(const struct modern_member *member);

/* Whether a partition of its target assignment still has another owner. */
bool modern_waits_for_release(const struct modern_member *member);

/* Takes `target` as the member's target assignment, and notes it if it differs. */
void modern_set_target(struct modern_member *member, struct assignment *target);

/* The partitions that a heartbeat lists as owned. */
struct ownership {
    bool is_given;
    bool has_others; /* than the member's assigned ones */
};

/* Start a report, and add partitions to it. `member` may be null. */
void modern_report_begin(struct modern_member *member, struct ownership *owned);
void modern_report(struct modern_member *member, struct ownership *owned, struct uuid topic,
                   const int32_t *partitions, int32_t count);

/* Moves the member one step to its target assignment. Returns whether its partitions changed. */
bool modern_reconcile(struct modern_member *member, const struct ownership *owned,
                      bool has_new_subscription);

/* log.c: note a record of the group. `second` is the key's other string, or null. A null `message`
 * is a tombstone. */
void modern_save(struct modern_group *group, int16_t key_type, struct view second,
                 const struct message_type *type, const void *message);
void modern_save_encoded(struct modern_group *group, int16_t key_type, struct view second,
                         struct view value);

/* Whether all its changes are committed. */
bool modern_is_committed(const struct modern_group *group);

/* Lets the next flush append the group's changes. */
void modern_mark_dirty(struct modern_group *group);

/* Sends call->response when the group's present state is committed. `group` may be null. */
void modern_respond(struct modern_call *call, struct modern_group *group);

/* Responds with an error at once. `format` may be null. */
void modern_fail(struct modern_call *call, enum kafka_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Whether the call may add so many bytes to the state. If not, it has failed. */
bool modern_admits(struct modern_call *call, size_t bytes, enum growth growth);

/* Fails the responses and requests that wait in the group. */
void modern_fail_waiting(struct modern_group *group, enum kafka_error error);

/* Runs the requests that were deferred. The group may go meanwhile. */
void modern_resume(struct modern_group *group);

/* requests.c: runs a request, for the first time or after it was deferred. */
void modern_run(struct modern_call *call);

/* The group of that type, or null after the call has failed. */
struct modern_group *modern_require(struct modern_call *call, const struct modern_type *type,
                                    struct view id);

/* The group that an entry of a describe response is about, or null after setting its error. */
const struct modern_group *modern_find_described(struct modern_call *call,
                                                 const struct modern_type *type, struct view id,
                                                 int16_t *error, struct view *message);

/* modern_runs with the names, and without deleted topics. False if the sender of the call may not
 * describe one of the topics. */
bool modern_visible_runs(struct modern_call *call, const struct assignment *set,
                         struct topic_run **runs, int32_t *count);

/* coordinator_host.find_topic for the sender of the call. */
enum kafka_error modern_find_allowed(struct modern_call *call, struct view name, struct uuid id,
                                     struct coordinator_topic *topic);

/* responses.c: memory of a response. When the arena is full, a list is null and its count 0, a text
 * is empty, and modern_respond sends an error instead. `defaults` may be null. */
void *modern_list_of(struct modern_call *call, int64_t wanted, const void *defaults, size_t size,
                     int32_t *count);
struct view modern_copy(struct modern_call *call, struct view text);
struct view *modern_copy_texts(struct modern_call *call, const struct view *texts, int32_t wanted,
                               int32_t *count);
struct topic_run *modern_runs(struct modern_call *call, const struct assignment *set,
                              int32_t *count);

/* The place of the response's top-level error message, or null. */
struct view *modern_error_message(enum api_key api, void *response);

/* load.c: builds the groups from the replayed records, or drops those. */
void modern_build_loaded(struct modern_groups *all);
void modern_drop_loaded(struct modern_groups *all);

#endif
