/* HTTP requests to S3 and to sources of credentials, with AWS's errors and encoding. */
#ifndef OTTLA_BROKER_STORE_AWS_HTTP_H
#define OTTLA_BROKER_STORE_AWS_HTTP_H

#include "base/arena.h"
#include "security/http_client.h"
#include "storage/remote/object_store.h"

/* A C string in an arena without a limit. */
#define ARENA_TEXT(arena, ...) ((const char *)arena_format(arena, __VA_ARGS__).data)

/* http_client_run, after it has raised max_bytes by the room for an error's body. */
MUST_USE enum status aws_http_run(struct http_client *client, struct http_client_call *call,
                                  struct store_error *error);

/* Adds a header line, which is borrowed. */
void aws_http_add_header(struct http_client_call *call, const char *line);

/* Describes a response that is no success by its status and AWS error code. STATUS_NOT_FOUND for a
 * missing object, STATUS_CORRUPT for a truncated one, STATUS_BUSY if another attempt may help, else
 * STATUS_IO. */
enum status aws_http_failure(const struct http_client_call *call, struct store_error *error);

/* Percent-encodes all but the unreserved characters of RFC 3986. */
const char *aws_http_encode(struct arena *arena, struct view text);

#endif
