/* The JSON of the REST Proxy's requests and responses. A member that is null counts as absent,
 * and a wrong one fails the task. */
#ifndef OTTLA_FEATURES_REST_PROXY_JSON_H
#define OTTLA_FEATURES_REST_PROXY_JSON_H

#include <inttypes.h>

#include "features/rest_proxy/exchange.h"

enum { REST_MAX_ITEMS = 10000 };

/* The body, checked as by rest_object. An empty body is an empty object. */
const struct doc *rest_body(struct rest_exchange *exchange, const char *members);

/* Fails unless the value is an object with no other than these members, given as "a, b". */
void rest_object(struct task *task, const struct doc *value, const char *members);

/* The text of a string, a number or a boolean. */
const char *rest_text(struct task *task, const struct doc *object, const char *name,
                      bool is_required);

/* A number from 0 to `max`, which may be in a string; -1 if it is absent. */
int64_t rest_number(struct task *task, const struct doc *object, const char *name, int64_t max,
                    bool is_required);

/* A boolean, which may be in a string. */
bool rest_flag(struct task *task, const struct doc *object, const char *name, bool otherwise);

/* The member "timestamp" in milliseconds, from a number or an ISO time; -1 if it is absent. */
int64_t rest_timestamp(struct task *task, const struct doc *object, bool is_required);

/* The items of an array, at most REST_MAX_ITEMS. */
struct vector rest_items(struct task *task, const struct doc *object, const char *name,
                         bool is_required);

/* Appends to the response, and cannot fail. In the format, ' stands for ", and a comma is left out
 * after an opening bracket. %s is a string or null, %i a boolean, %d an int, and PRId64 a number
 * that is null if it is negative. */
void rest_put(struct rest_exchange *exchange, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
