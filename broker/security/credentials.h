/* The SCRAM credentials and delegation tokens that logins are checked against, for every thread.
 *
 * A node that serves clients uses those of the metadata log alone. Before that it may need a login
 * of another node to get the log at all. So it accepts the users of the log on its disk, and its
 * bootstrap credentials: those of `ottla format --add-scram`, and the ones with which it logs in to
 * other nodes itself. */
#ifndef OTTLA_BROKER_SECURITY_CREDENTIALS_H
#define OTTLA_BROKER_SECURITY_CREDENTIALS_H

#include <stdatomic.h>

#include "broker/config/config.h"
#include "broker/metadata/security_image.h"
#include "messages/metadata_records.h"
#include "security/scram_server.h"

#define CREDENTIALS_FILE "bootstrap.credentials"

enum { TOKEN_HMAC_BYTES = 64 };

struct credentials;

/* Both arguments must outlive the result. */
struct credentials *credentials_new(const struct config *config, const atomic_bool *is_serving);
void credentials_free(struct credentials *credentials);

/* For scram_server_open. */
struct scram_directory *credentials_directory(struct credentials *credentials);

/* Takes the latest tables of the metadata log. */
void credentials_update(struct credentials *credentials, const struct security_image *image);

/* Whether the user has a SCRAM credential for any mechanism. */
bool credentials_have_user(const struct security_image *image, struct view user);

/* The same by the latest tables. */
bool credentials_user_exists(struct credentials *credentials, struct view user);

/* Whether this is the SCRAM user's password. It takes milliseconds. */
bool credentials_has_password(struct credentials *credentials, enum sasl_mechanism mechanism,
                              struct view user, struct view password);

/* Whether a login still holds: it has not expired, and its user or token still exists. Once it is
 * false, it stays so. It takes a lock only after the tables have changed. */
bool credentials_hold(struct credentials *credentials, struct view user, struct login_term *term);

/* A reference to the ACLs of those tables, for a thread that is no shard. */
struct record_table *credentials_acls(struct credentials *credentials);

/* Completes a record from its mechanism, salt and iterations; the keys are in the arena. OpenSSL
 * must be loaded. False if it fails. */
MUST_USE bool credential_set_keys(struct user_scram_credential_record *record,
                                  struct view salted_password, struct arena *arena);

/* The same from a password; without a salt it makes one. It takes milliseconds. */
MUST_USE bool credential_set_password(struct user_scram_credential_record *record,
                                      struct view password, struct arena *arena);

/* The secret of a delegation token. False without delegation.token.secret.key or OpenSSL. */
MUST_USE bool token_hmac(const struct config *config, struct view token_id,
                         uint8_t hmac[TOKEN_HMAC_BYTES]);

/* Adds the login that this node uses for others to the bootstrap credentials. */
void credentials_add_own(struct credentials *credentials, enum sasl_mechanism mechanism,
                         const char *name, const char *password);

/* Whether there is such a login. */
bool credentials_have_own(struct credentials *credentials);

/* The names of those logins, in the arena, which must have room. A name can occur repeatedly. */
struct view *credentials_own_names(struct credentials *credentials, struct arena *arena,
                                   int32_t *count);

/* Writes the bootstrap credentials of a new data directory. */
MUST_USE enum status credentials_file_write(const char *directory,
                                            const struct record_list *records);

/* Reads them, if the directory has the file. A failure is logged. */
MUST_USE enum status credentials_file_read(struct credentials *credentials, const char *directory);

/* Appends the bootstrap credentials, for the metadata log of a new cluster. */
void credentials_bootstrap_records(struct credentials *credentials, struct record_list *records);

/* The node has the metadata log: removes the file, and logs the users that the log lacks. */
void credentials_end_bootstrap(struct credentials *credentials, const char *directory);

#endif
