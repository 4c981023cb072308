/* One API request in its handler: its parameters, its client and its result.
 *
 * A handler reads all its parameters, calls api_ready, and returns a new JSON value. It returns
 * null after a failure, which is that of the client unless api_fail has set one. */
#ifndef OTTLA_FEATURES_HTTP_API_EXCHANGE_H
#define OTTLA_FEATURES_HTTP_API_EXCHANGE_H

#include "features/http/api/call.h"
#include "client/admin/partitions.h"
#include "client/util/json.h"

enum { API_TIMEOUT_MS = 10000, API_DETAILS_MS = 3000 };
enum { API_ITEM_BYTES = 2048 }; /* the memory of one item of a list, as a tree and as text */

struct exchange {
    struct http_api_call *call;
    struct arena *arena;
    struct client *client;
    const char *name; /* the variable part of the path, decoded */
    struct props query;
    json_t *body;          /* an object; its members are removed as they are read */
    json_t *taken;         /* keeps those alive */
    struct view records;   /* of a write: the text of that array, which is empty in `body` */
    const char *complaint; /* about the first wrong parameter */
    size_t held_bytes;     /* see api_hold */
    size_t frame_bytes;    /* the memory of the last Kafka response */
    bool lacks_memory;     /* a reservation has failed */
};

typedef json_t *api_handler(struct exchange *exchange);

/* Notes a wrong parameter, unless one is noted already. */
void api_complain(struct exchange *exchange, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Sets the failure, with a Kafka error code. Returns null. */
json_t *api_fail(struct exchange *exchange, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Sets the failure of one result, if it has one. Returns whether it has none. */
bool api_check(struct exchange *exchange, struct failure failure);

/* False if a parameter is wrong, or was given and not read. */
MUST_USE bool api_ready(struct exchange *exchange);

/* Reserves memory for a moment, beside the arena, the response and the bytes that are held. False
 * after a failure: the request is too large for the budget, or others keep the memory. */
MUST_USE bool api_reserve(struct exchange *exchange, size_t bytes);

/* The same for memory that stays in use until the request ends. */
MUST_USE bool api_hold(struct exchange *exchange, size_t bytes);

/* Gives the client the time of a whole request, and forgets its failure and its throttle time. */
void api_renew(struct exchange *exchange);

/* Ends the retries of all later calls within this time, for figures that a response can do
 * without. Returns the monotonic time of that end. */
uint64_t api_limit_time(struct exchange *exchange, int ms);

/* Query parameters. A text is null if it is not given. */
const char *api_query(struct exchange *exchange, const char *key);
int64_t api_query_number(struct exchange *exchange, const char *key, int64_t min, int64_t max,
                         int64_t otherwise);
bool api_query_flag(struct exchange *exchange, const char *key);

/* The index of the text among choices that end with null; `otherwise` for a null text. */
int api_choice(struct exchange *exchange, const char *key, const char *text,
               const char *const *choices, int otherwise);

/* Members of an object in the body. A missing or null member gives null, or `otherwise`. */
json_t *api_member(struct exchange *exchange, json_t *object, const char *key, json_type type,
                   bool is_required);
const char *api_text(struct exchange *exchange, json_t *object, const char *key, bool is_required);
int64_t api_number(struct exchange *exchange, json_t *object, const char *key, int64_t min,
                   int64_t max, int64_t otherwise);
bool api_flag(struct exchange *exchange, json_t *object, const char *key);
struct strings api_texts(struct exchange *exchange, json_t *object, const char *key);

/* The text of a JSON string without a zero byte; else it complains and gives "". */
const char *api_string(struct exchange *exchange, const json_t *value, const char *key);

/* Complains about a member of the object that was not read. */
void api_expect_no_more(struct exchange *exchange, json_t *object);

/* {"code", "message"}, and {"topic", "partition"}. */
json_t *api_json_failure(struct failure failure);
json_t *api_json_partition(struct topic_partition key);

/* One page of a list that is sorted by name: `limit`, `after` and `search` in the query. */
struct page {
    struct exchange *exchange;
    int64_t limit;
    const char *after;
    const char *search;
    json_t *items;
    const char *last;
    int64_t total; /* that match the search */
    bool has_more;
};

/* Reads the page's parameters. */
struct page api_page(struct exchange *exchange);

/* Reads `details`, which costs requests for each item and so needs a short page. */
bool api_page_details(struct exchange *exchange, const struct page *page);

/* Counts the name, and returns whether its item belongs on the page; page_add must then follow. */
bool page_takes(struct page *page, const char *name);
void page_add(struct page *page, json_t *item);

/* Whether the name matches the search. */
bool page_matches(const struct page *page, const char *name);

/* An item of a list that may be sorted by a figure. */
struct ranked {
    const char *key; /* its name, or the result of page_rank */
    int32_t index;
};

/* A key that sorts by the figure, the highest first and an unknown one last, then by name. */
const char *page_rank(const struct page *page, int64_t figure, const char *name);

/* page_takes for such a key, of an item that matches the search. */
bool page_takes_key(struct page *page, const char *key);

/* {"items", "total", "next"}. */
json_t *page_finish(struct page *page);

/* The same with "complete", for a list that may lack the items of a broker. */
json_t *page_finish_partial(struct page *page, bool is_complete);

#endif
