/* The computations and message syntax of SCRAM (RFC 5802) that both sides need. As in Kafka,
 * names and passwords are UTF-8 without SASLprep. OpenSSL must be loaded. */
#ifndef OTTLA_SECURITY_SCRAM_H
#define OTTLA_SECURITY_SCRAM_H

#include "security/sasl.h"

enum {
    SCRAM_KEY_MAX_BYTES = 64,
    SCRAM_NAME_MAX_BYTES = 512,
    SCRAM_SALT_MAX_BYTES = 1024,
    SCRAM_MIN_ITERATIONS = 4096,
    SCRAM_MAX_ITERATIONS = 16384,
};

/* Each has scram_key_bytes. */
struct scram_keys {
    uint8_t client[SCRAM_KEY_MAX_BYTES];
    uint8_t stored[SCRAM_KEY_MAX_BYTES];
    uint8_t server[SCRAM_KEY_MAX_BYTES];
};

/* Whether the number from a request or record is that of a SCRAM mechanism. */
bool scram_is_mechanism(int number);

/* The size of the mechanism's hash. */
size_t scram_key_bytes(enum sasl_mechanism mechanism);

/* These are false only if OpenSSL fails. The first takes milliseconds. */
MUST_USE bool scram_salt_password(enum sasl_mechanism mechanism, struct view password,
                                  struct view salt, int32_t iterations, uint8_t *salted);
MUST_USE bool scram_derive_keys(enum sasl_mechanism mechanism, struct view salted,
                                struct scram_keys *keys);
MUST_USE bool scram_hmac(enum sasl_mechanism mechanism, struct view key, struct view data,
                         uint8_t *result);
MUST_USE bool scram_hash(enum sasl_mechanism mechanism, struct view data, uint8_t *result);

/* The first two together. */
MUST_USE bool scram_keys_of_password(enum sasl_mechanism mechanism, struct view password,
                                     struct view salt, int32_t iterations, struct scram_keys *keys);

/* Turns a client key into its proof, and a proof into its client key. */
MUST_USE bool scram_mask(enum sasl_mechanism mechanism, const uint8_t *stored_key,
                         struct view transcript, uint8_t *key_or_proof);

/* Takes the text up to the next comma, and the comma. False when nothing is left. */
bool scram_take_field(struct view *rest, struct view *field);

/* Takes the next field if it is "NAME=value". */
MUST_USE bool scram_take_attribute(struct view *rest, char name, struct view *value);

/* Appends text, or fresh random characters for a nonce. */
void scram_append_nonce(struct buffer *buffer);

#endif
