/* Shared by the APIs of delegation tokens (KIP-48, KIP-373). A token's record names principals as
 * "User:NAME". Its secret is not stored: each node derives it from delegation.token.secret.key. */
#ifndef OTTLA_BROKER_API_SECURITY_TOKEN_H
#define OTTLA_BROKER_API_SECURITY_TOKEN_H

#include "broker/request/request.h"
#include "messages/metadata_records.h"

#define TOKEN_PRINCIPAL_TYPE VIEW_LITERAL("User")

enum { TOKEN_REQUESTER_VERSION = 3 }; /* the first whose responses name the requester */

/* Whether the client of a connection has proven who it is, and not by a token. */
bool token_requests_are_allowed(const struct request *request);

/* "TYPE:NAME" in the request's arena, and the same for the request's own principal. */
struct view token_principal(struct request *request, struct view type, struct view name);
struct view token_requester(struct request *request);

/* Whether the principal is the token's owner or one of its renewers. */
bool token_may_be_renewed_by(const struct delegation_token_record *token, struct view principal);

/* The token's secret in the request's arena; the null view if tokens are disabled. */
struct view token_secret(struct request *request, struct view token_id);

/* The part of a principal after its type. */
struct view token_principal_name(struct view principal);

#endif
