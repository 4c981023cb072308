/* HTTP requests to object stores and to sources of credentials: errors, digests and encodings. */
#ifndef OTTLA_BROKER_STORE_STORE_HTTP_H
#define OTTLA_BROKER_STORE_STORE_HTTP_H

#include "base/arena.h"
#include "security/http_client.h"
#include "storage/remote/object_store.h"

/* A C string in an arena without a limit. */
#define ARENA_TEXT(arena, ...) ((const char *)arena_format(arena, __VA_ARGS__).data)

/* http_client_run, after it has raised max_bytes by the room for an error's body. */
MUST_USE enum status store_http_run(struct http_client *client, struct http_client_call *call,
                                    struct store_error *error);

/* Adds a header line, which is borrowed. */
void store_http_add_header(struct http_client_call *call, const char *line);

/* Describes a response that is no success by its status and its error code. STATUS_NOT_FOUND for a
 * missing object, STATUS_CORRUPT for a truncated one, STATUS_BUSY if another attempt may help, else
 * STATUS_IO. */
enum status store_http_failure(const struct http_client_call *call, struct store_error *error);

/* The bytes in base64. */
const char *store_http_base64(struct arena *arena, struct view bytes);

/* The value of Content-MD5. Null for an empty body, or where OpenSSL has no MD5. */
const char *store_http_md5(struct arena *arena, struct view body);

/* HMAC-SHA256, with a key that is not empty. */
struct view store_http_hmac(struct arena *arena, struct view key, const char *text);

/* Percent-encodes all but the unreserved characters of RFC 3986. */
const char *store_http_encode(struct arena *arena, struct view text);

#endif
