/* One request to the REST Proxy: its memory, its Kafka client and its failures.
 *
 * A handler runs inside the request's task, and writes its response with rest_put. It fails that
 * task with an HTTP status or one of the codes below. */
#ifndef OTTLA_FEATURES_REST_PROXY_EXCHANGE_H
#define OTTLA_FEATURES_REST_PROXY_EXCHANGE_H

#include "features/http/api/call.h"
#include "client/admin/guards.h"
#include "client/metadata.h"
#include "features/rest_proxy/settings.h"

/* The first three digits are the HTTP status. */
enum rest_code {
    REST_OK = 200,
    REST_CREATED = 201,
    REST_NO_CONTENT = 204,
    REST_BAD_REQUEST = 400,
    REST_NOT_FOUND = 404,
    REST_BAD_METHOD = 405,
    REST_TIMEOUT = 408,
    REST_TOO_LARGE = 413,
    REST_BAD_MEDIA_TYPE = 415,
    REST_UNPROCESSABLE = 422,
    REST_TOO_MANY = 429,
    REST_FAILED = 500,
    REST_BUSY = 503,
    REST_KAFKA_REJECTED = 40002,
    REST_KAFKA_LOGIN = 40101,
    REST_DENIED = 40301,
    REST_NO_TOPIC = 40401,
    REST_NO_PARTITION = 40402,
    REST_NO_INSTANCE = 40403,
    REST_V3_NO_TOPIC = 40403,
    REST_WRONG_FORMAT = 40601,
    REST_SUBSCRIBED = 40901,
    REST_NAME_TAKEN = 40902,
    REST_ILLEGAL_STATE = 40903,
    REST_NO_KEY_SCHEMA = 42201,
    REST_NO_VALUE_SCHEMA = 42202,
    REST_BAD_CONSUMER_SETTING = 42204,
    REST_BAD_SCHEMA = 42205,
    REST_KAFKA_FINAL = 50002,
    REST_KAFKA_RETRIABLE = 50003,
};

/* The variable parts of a path. */
enum rest_part {
    PART_CLUSTER,
    PART_TOPIC,
    PART_PARTITION,
    PART_BROKER,
    PART_GROUP,
    PART_NAME,
    PART_COUNT
};

enum { REST_SMALL_FRAME_BYTES = 16 * 1024 };

struct rest_proxy {
    struct arena arena;
    struct rest_settings settings;
    const struct client_config *client; /* null in a broker */
    void *registry;                     /* the broker's; null outside one */
    struct lookup_cache *lookups;
    struct rest_instances *instances;
    atomic_size_t unattended_bytes; /* of larger Kafka responses that are read between requests */
};

struct rest_exchange {
    struct task_meter meter; /* of both tasks */
    struct http_api_call *call;
    struct rest_proxy *proxy;
    struct task *task;
    struct task *scratch; /* for one consumed record */
    struct arena *arena;  /* for the client library */
    struct client *client;
    uint64_t end_ms;

    const char *route;
    bool is_v3;
    const char *parts[PART_COUNT]; /* decoded; null if the route lacks one */
    struct props query;
    struct rest_instance *instance; /* is released after the handler */
    struct dict schemas;

    bool has_body_ended;
    bool has_results;   /* of a v3 stream, so an error is one more line */
    size_t fresh_bytes; /* of the body, in the last slow_ms of waiting for it */
    uint64_t slow_ms;
    size_t dropped_bytes;  /* of call->input, whose memory was given back */
    struct buffer encoded; /* the records of a v2 produce request */

    size_t held_bytes;
    size_t frame_bytes; /* the memory of Kafka responses in transfer */
    int fetch_count;    /* how many Fetch responses can be in transfer at once */
    size_t reserved_bytes;
    int shortage; /* 0, or REST_TOO_LARGE or REST_BUSY after a reservation has failed */
};

typedef void rest_handler(struct rest_exchange *exchange);

/* Reserves memory until the request ends, beside its tasks, its arena and its response so far. */
void rest_hold(struct rest_exchange *exchange, size_t bytes);

/* Reserves that much more for a moment. */
void rest_make_room(struct rest_exchange *exchange, size_t bytes);

/* Gives the request's reservation back, once it has freed all but its first task. */
void rest_release(struct rest_exchange *exchange);

/* Gives the request's next step the time of a whole request. */
void rest_renew_time(struct rest_exchange *exchange);

/* The `raise` of the exchange's meter. */
void rest_raise_meter(struct task *task, size_t bytes);

/* The `admit_response` of a client during a request. */
bool rest_admit_response(struct rest_exchange *exchange, int api, size_t bytes,
                         struct last_failure *failure);

/* The proxy's code for a failure of the client. */
int rest_code_of(const struct rest_exchange *exchange, int failure);

/* Fails with client_failure(), unless `is_done`. */
void rest_check(struct rest_exchange *exchange, bool is_done);

/* Fails again after a task_try, with a context before the message. TASK_INVALID becomes `code`. */
_Noreturn void rest_rethrow(struct task *task, int code, const char *context);

/* Fails unless the broker's ACLs allow the caller that operation. */
void rest_authorize(struct rest_exchange *exchange, enum acl_operation operation,
                    enum acl_resource resource, struct view name);

/* For guards_is_internal. */
struct internal_topics rest_internal_topics(struct rest_exchange *exchange);

/* The topic of the path, and its partition. Both fail if there is none. */
const struct topic_info *rest_topic(struct rest_exchange *exchange);
const struct partition_info *rest_partition(struct rest_exchange *exchange,
                                            const struct topic_info *topic);

/* The URL of the proxy for links, without a final slash. */
const char *rest_base_url(struct rest_exchange *exchange);

#endif
