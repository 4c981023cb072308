/* One MQTT connection and its session, private to this folder.
 *
 * Events only change fields and wake the client. Its task then handles packets, delivers, saves and
 * writes, and only that task frees it. A packet handler that returns false is called again with the
 * same packet after the next wake-up. */
#ifndef OTTLA_FEATURES_MQTT_LISTENER_CLIENT_H
#define OTTLA_FEATURES_MQTT_LISTENER_CLIENT_H

#include <uthash.h>

#include "base/list_each.h"
#include "features/mqtt/listener/endpoint.h"
#include "features/mqtt/listener/hub.h"
#include "broker/quota/quota.h"
#include "protocol/mqtt/record.h"

enum { CLIENT_RECEIVE_MAXIMUM = 256, CLIENT_MAX_ALIASES = 16 };

enum mqtt_client_state {
    CLIENT_NEW,
    CLIENT_LOGGING_IN,
    CLIENT_ATTACHING, /* asks the coordinator for the session */
    CLIENT_RESUMING,  /* waits for the feeds of its subscriptions */
    CLIENT_ACTIVE,    /* has its CONNACK */
    CLIENT_CLOSED,
};

struct mqtt_socket {
    struct transport *transport; /* null: closed */
    struct websocket *websocket; /* after the upgrade */
    struct buffer input;
    struct buffer output;    /* packets that are not released yet */
    struct evbuffer *unsent; /* null: none */
    size_t added_while_stalled;
    uint64_t partial_ms; /* since when a large packet is arriving */
    uint64_t stalled_ms; /* since when `unsent` has not moved; 0: it is empty */
    bool is_reading;
    bool has_ended; /* no more input will come */
    bool is_broken; /* output is discarded */
};

/* An attach, save or detach in flight. It lives in its own arena. */
struct mqtt_session_call {
    struct mqtt_operation operation;
    struct mqtt_client *client;
    struct arena arena;
    size_t covered_bytes; /* the output that it releases */
};

struct mqtt_client_session {
    struct mqtt_session_call *call; /* null: none */
    uint64_t save_ms;               /* when the next save is due; UINT64_MAX: never */
    uint64_t saved_ms;
    uint32_t expiry_seconds;
    uint32_t generation; /* of the feeds, at the last save */
    bool must_save;      /* before more output is released */
    bool holds_output;
    bool is_awaited; /* a packet waits for the saves to end, so no new one is caused */
    bool has_new_subscriptions;
    uint8_t *changed_parts; /* MQTT_PARTS bits; null while the list is stored whole */
    bool has_stale_marks; /* the stored subscriptions still need retained messages that were sent */
    bool has_shared;      /* has had a shared subscription, so even a clean session is stored */
    bool is_attached;
    bool is_resumed;
    bool must_detach;
    bool discards_will;
    bool awaits_will;  /* that of an earlier connection is not published yet */
    bool has_progress; /* the coordinator has an MqttProgress of it */
    bool has_lost;     /* the log of one of its positions is gone or shorter */
};

/* Messages from the client. */
struct mqtt_inbound {
    struct list writes; /* in the order of arrival */
    uint32_t write_count;
    uint32_t unacknowledged; /* the writes of QoS 1 and 2 */
    uint32_t inherited;      /* the ids that an earlier connection received */
    struct buffer received;  /* unreleased QoS 2 packet ids */
    struct mqtt_progress_intent intent;
    char **aliases;
    uint16_t unretained; /* messages since the last retained one, up to a limit */
    bool may_have_reset; /* as in MqttProgress */
    uint8_t path;        /* of the writes */
};

/* Messages to the client. */
struct mqtt_outbound {
    struct buffer deliveries; /* struct mqtt_progress_delivery, oldest first */
    uint32_t sent;            /* the first so many were sent on this connection */
    uint32_t window;
    uint32_t max_packet_bytes;
    uint16_t last_packet_id;
    uint16_t max_aliases;
    bool awaits_window;
    bool has_status; /* has subscribed to $SYS */
    bool is_status_due;
    bool is_looking_up;
    bool was_denied;
    char **aliases;
    struct list cursors; /* of the feeds whose head it has not reached */
    struct mqtt_waiter waiter;
    struct retained_scan *scan;
    struct mqtt_subscription *scanning; /* the first that needs its retained messages */
    uint32_t used_lookups;              /* of the last batch */
    uint32_t pending_scans;             /* subscriptions that still need their retained messages */
};

struct mqtt_subscription {
    struct filter_entry entry;
    struct list_link link;
    struct mqtt_client *client;
    struct mqtt_subscription *next_match;
    struct mqtt_subscriptions_item item; /* owns its starts */
    struct view pattern;
    uint64_t topics;
    struct mqtt_share *share; /* null: not shared */
    int8_t offline_qos;       /* as it was stored */
    uint8_t status_left;      /* the $SYS topics that it has yet to look at */
    bool is_status_new;
    uint8_t filter[];
};

struct mqtt_client {
    UT_hash_handle hh;
    int64_t connection;
    struct mqtt_hub *hub;
    const struct mqtt_endpoint *endpoint;
    enum mqtt_client_state state;
    enum mqtt_reason eviction; /* it closes with this after the input that has arrived */
    uint8_t version;
    bool is_bridge;
    bool has_starts; /* some subscription that is not shared */
    bool is_blocked; /* a whole packet waits */
    uint16_t keep_alive_s;
    unsigned callbacks; /* outstanding ones, beside writes and the session's operation */
    struct view id, user, address;
    char *names[3];         /* their bytes, as C strings */
    struct buffer groups;   /* of its latest login, as in struct principal */
    struct login_term term; /* likewise */
    uint64_t active_ms;     /* of the last packet, or of the close */
    uint64_t deadline_ms;   /* of the login or eviction; UINT64_MAX: none */
    uint64_t input_resume_ms, output_resume_ms;
    size_t charged[POOL_COUNT];
    size_t alias_bytes;
    struct shard_task task;
    struct list_link polling;
    struct mqtt_handshake *handshake; /* until the CONNACK */
    struct mqtt_login *login;         /* during an authentication */
    const char *auth_method;          /* null: no enhanced authentication */
    struct mqtt_socket socket;
    struct mqtt_client_session session;
    struct mqtt_inbound in;
    struct mqtt_outbound out;

    struct list subscriptions;
    uint32_t subscription_count, share_count, last_serial;
    uint32_t stored_bytes; /* an upper bound for its MqttSubscriptions */
    size_t subscription_bytes;
    uint64_t held_topics;
    uint64_t own_topics; /* of the subscriptions that are not shared */
    uint64_t barrier;
    struct mqtt_subscription *matches;
    struct mqtt_client *next_matched;
};

/* client.c. Takes over an accepted socket. */
void mqtt_client_open(struct mqtt_hub *hub, const struct mqtt_endpoint *endpoint, int fd,
                      const char *address);

/* These run its task: in this turn of the loop, in the next one, or after a few milliseconds. */
void mqtt_client_wake(struct mqtt_client *client);
void mqtt_client_yield(struct mqtt_client *client);
void mqtt_client_poll(struct mqtt_client *client);

/* The groups that count for its ACLs. */
struct view mqtt_client_groups(const struct mqtt_client *client);

/* Sets its id, user or address to a copy of the text, once. */
void mqtt_client_set_name(struct mqtt_client *client, struct view *name, struct view text);

/* Checks its deadlines. */
void mqtt_client_tick(struct mqtt_client *client, uint64_t now_ms);

/* Ends the connection, and sends an error if the protocol has a packet for it. */
void mqtt_client_close(struct mqtt_client *client, enum mqtt_reason reason);

/* The same after the packets that have arrived, which may be acknowledgements and a DISCONNECT. */
void mqtt_client_evict(struct mqtt_client *client, enum mqtt_reason reason);

/* Updates its part of the hub's pools. */
void mqtt_client_account(struct mqtt_client *client);

/* Charges a client quota, and pauses the input or the deliveries if it is exceeded. */
void mqtt_client_charge(struct mqtt_client *client, enum quota_type type, double amount);

/* socket.c: the life cycle of the byte stream. Ending it leaves time to read the last packet. */
void mqtt_socket_open(struct mqtt_client *client, int fd);
void mqtt_socket_read(struct mqtt_client *client);
void mqtt_socket_end(struct mqtt_client *client);
void mqtt_socket_close(struct mqtt_client *client);

/* Removes handled input, and turns reading on or off. */
void mqtt_socket_consume(struct mqtt_client *client, size_t bytes);

/* Sends the first bytes of the output. */
void mqtt_socket_release(struct mqtt_client *client, size_t bytes);

/* The output that the kernel does not have yet. */
size_t mqtt_socket_buffered(const struct mqtt_client *client);

/* connect.c: from CONNECT to CONNACK. */
void mqtt_handle_connect(struct mqtt_client *client, struct view bytes);
void mqtt_connect_logged_in(struct mqtt_client *client, struct view auth_properties);
void mqtt_connect_continue(struct mqtt_client *client);
void mqtt_connect_free(struct mqtt_client *client);

/* login.c: authentication, which ends in mqtt_connect_logged_in or a close. */
void mqtt_login_start(struct mqtt_client *client, const struct mqtt_packet *connect);
bool mqtt_handle_auth(struct mqtt_client *client, const struct mqtt_packet *packet);
bool mqtt_login_awaits_client(const struct mqtt_client *client);
void mqtt_login_cancel(struct mqtt_client *client);

/* session.c. Notes a change that must be stored before further output, or within some time. */
void mqtt_session_changed(struct mqtt_client *client);
void mqtt_session_save_within(struct mqtt_client *client, uint64_t wait_ms);

/* These create the session's call, and free it. The second returns its client. */
struct mqtt_session_call *mqtt_session_call_new(struct mqtt_client *client);
struct mqtt_client *mqtt_session_call_free(struct mqtt_operation *operation);

/* Whether output waits for a save. */
bool mqtt_session_holds_output(const struct mqtt_client *client);

/* The opposite, for a packet that waits until it is true. */
bool mqtt_session_await(struct mqtt_client *client);

/* Whether the wills of earlier connections are published. If not, the client will be woken. */
bool mqtt_session_await_will(struct mqtt_client *client);

/* Releases the output, or starts the save that it waits for. */
void mqtt_session_flush(struct mqtt_client *client);

/* Starts a save that is due. */
void mqtt_session_tick(struct mqtt_client *client, uint64_t now_ms);

/* Whether this node's metadata has every partition of the stored MqttProgress. */
bool mqtt_session_knows_partitions(const struct mqtt_client *client, struct view stored);

/* Takes it over. What it has of unknown partitions is lost. */
void mqtt_session_restore(struct mqtt_client *client, struct view stored);

/* Gives up the session of a closed client. True once that is done. */
bool mqtt_session_detach(struct mqtt_client *client);

/* publish.c. The message of a PUBLISH or will; its properties are in the hub's scratch buffer. */
struct mqtt_message mqtt_message_of(struct mqtt_client *client, const struct mqtt_packet *packet,
                                    struct view properties);

/* The handlers of PUBLISH and PUBREL. */
bool mqtt_handle_publish(struct mqtt_client *client, struct mqtt_packet *packet);
bool mqtt_handle_release(struct mqtt_client *client, const struct mqtt_packet *packet);

/* subscribe.c. The handlers of SUBSCRIBE and UNSUBSCRIBE. */
bool mqtt_handle_subscribe(struct mqtt_client *client, const struct mqtt_packet *packet);
bool mqtt_handle_unsubscribe(struct mqtt_client *client, const struct mqtt_packet *packet);

/* The subscriptions as MqttSubscriptions. */
void mqtt_subscriptions_restore(struct mqtt_client *client, struct view stored);
void mqtt_subscriptions_encode(struct mqtt_client *client, struct arena *arena,
                               struct mqtt_state_request_operation *request);

/* Every change of a subscription's item needs this, so that the next save has it. */
void mqtt_subscription_touch(const struct mqtt_subscription *subscription);

/* Whether the scan's position would belong to the same subscription after a restore. */
bool mqtt_subscriptions_keep_scan(const struct mqtt_client *client);
void mqtt_subscriptions_free(struct mqtt_client *client);

/* Frees the starts of the unshared ones, once the client has no backlog. */
void mqtt_subscriptions_drop_starts(struct mqtt_client *client);

/* The client's subscriptions that match and are not shared, linked by next_match. */
struct mqtt_subscription *mqtt_subscriptions_match(struct mqtt_client *client,
                                                   const struct mqtt_message *message);

/* Whether the client may use the filter, or read the topic. */
bool mqtt_may_read(const struct mqtt_client *client, struct view name, bool is_shared,
                   const char *action);

/* delivery.c. Whether the client is connected, reading and within its quota. */
bool mqtt_delivery_is_open(const struct mqtt_client *client);

/* Whether a message of this size fits now. If not, the client will be woken. */
bool mqtt_delivery_has_room(struct mqtt_client *client, size_t bytes);

/* How many more deliveries the window allows. */
uint32_t mqtt_delivery_credit(const struct mqtt_client *client);

enum mqtt_origin { FROM_LOG, FROM_OFFLINE_LOG, FROM_RETAINED };

/* The QoS at which the matching subscriptions get the message. */
int8_t mqtt_delivery_qos(const struct mqtt_message *message,
                         const struct mqtt_subscription *matches, enum mqtt_origin origin);

/* Sends one copy for the matching subscriptions, or skips it. False if there is no room. */
bool mqtt_deliver(struct mqtt_client *client, const struct mqtt_message *message,
                  const struct mqtt_subscription *matches, enum mqtt_origin origin);

/* Sends the stored and the assigned deliveries. True if none is left. */
bool mqtt_deliver_queued(struct mqtt_client *client);

/* Before the CONNACK: drops the stored deliveries whose records are gone. True if there were
 * any. */
bool mqtt_deliveries_drop_lost(struct mqtt_client *client);

/* The handler of PUBACK, PUBREC and PUBCOMP. */
void mqtt_handle_ack(struct mqtt_client *client, const struct mqtt_packet *packet);

/* backlog.c. The callbacks of the feeds. */
void mqtt_dispatch(struct mqtt_feed *feed, const struct mqtt_message *message);
void mqtt_dispatch_missed(struct mqtt_feed *feed);
void mqtt_dispatch_rewound(struct mqtt_feeds *feeds);

/* The offset of the next record that the client has to look at. */
int64_t mqtt_backlog_position(const struct mqtt_client *client, const struct mqtt_feed *feed);

/* Sets the cursors from the stored positions, and the reverse. */
void mqtt_backlog_restore(struct mqtt_client *client, const struct mqtt_progress *progress);
void mqtt_backlog_store(const struct mqtt_client *client, struct arena *arena,
                        struct mqtt_progress *progress);

/* Whether the subscription will get this message of its filter from the log. */
bool mqtt_backlog_has(const struct mqtt_subscription *subscription,
                      const struct mqtt_message *message);

/* Before the CONNACK: moves the cursors past deleted records, and sets `is_lost` if a queued
 * message may be among them. False until that is known; the client will be woken. */
bool mqtt_backlog_skip_deleted(struct mqtt_client *client, bool *is_lost);

/* Counts and logs such a loss, and its consequence. */
void mqtt_backlog_report_loss(const struct mqtt_client *client, const char *how);

/* Makes the present backlog precede the retained messages of the next subscriptions. */
void mqtt_backlog_fence(struct mqtt_client *client);

/* Delivers from the cursors. True if retained messages are next. */
bool mqtt_backlog_run(struct mqtt_client *client);

/* Drops the cursors that no subscription needs. */
void mqtt_backlog_prune(struct mqtt_client *client);

/* retained_scan.c. Delivers the retained messages of new subscriptions. */
void mqtt_scan_run(struct mqtt_client *client);

/* The last topic that the scan has handled. Setting the null view ends the scan. */
struct view mqtt_scan_position(const struct mqtt_client *client);
void mqtt_scan_set_position(struct mqtt_client *client, struct view topic);

/* Whether a lookup is in flight. Subscriptions must not change meanwhile. */
bool mqtt_scan_is_waiting(const struct mqtt_client *client);

/* Sets whether the subscription needs its retained messages. */
void mqtt_scan_mark(struct mqtt_subscription *subscription, bool is_needed);

/* status.c: the $SYS topics. These make them due for a new subscription, and for all. */
void mqtt_status_start(struct mqtt_subscription *subscription);
void mqtt_status_renew(struct mqtt_client *client);

/* Whether the subscription can match one. */
bool mqtt_status_is_wanted(const struct mqtt_subscription *subscription);

/* Sends those that are due. */
void mqtt_status_run(struct mqtt_client *client);

/* share.c: a member of a shared subscription. */
struct mqtt_share *mqtt_share_new(void);
void mqtt_share_free(struct mqtt_share *share);

/* The group may have new messages. */
void mqtt_share_notify(struct mqtt_subscription *subscription);

/* Whether a save would advance a shared subscription. */
bool mqtt_shares_are_due(struct mqtt_client *client);

/* Adds the members' offers to a save, and takes their messages from its result. */
void mqtt_shares_offer(struct mqtt_client *client, struct arena *arena,
                       struct mqtt_state_request_operation *save);
void mqtt_shares_take(struct mqtt_client *client, const struct mqtt_state_response_result *result);

#endif
