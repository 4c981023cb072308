/* Reads a request's body into call->input, within the request's memory. A client may be slow as
 * long as it makes progress. These functions fail the task. */
#ifndef OTTLA_FEATURES_REST_PROXY_BODY_H
#define OTTLA_FEATURES_REST_PROXY_BODY_H

#include "features/rest_proxy/exchange.h"

/* Reads all of it, and sets call->body. */
void rest_read_body(struct rest_exchange *exchange);

/* Reads more of it, or its end. False if neither has come within `wait_ms`. */
bool rest_try_body(struct rest_exchange *exchange, int wait_ms);

/* The same, but it waits for idle.timeout.ms, and then fails. */
void rest_await_body(struct rest_exchange *exchange);

/* Fails if that many bytes are above request.max.bytes, or could never be reserved. */
void rest_check_length(struct rest_exchange *exchange, uint64_t bytes);

/* Gives back the memory of the input before `end`. Those bytes become undefined. */
void rest_drop_input(struct rest_exchange *exchange, const uint8_t *end);

/* After the handler; cannot fail. Skips a rest that has arrived, so that the connection stays
 * open. */
void rest_end_body(struct rest_exchange *exchange);

/* Fails the task if the caller's login has ended. */
void rest_check_login(struct rest_exchange *exchange);

#endif
