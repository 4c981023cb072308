/* MIT Kerberos, loaded at its first use, and the parts of GSSAPI that both sides need. */
#ifndef OTTLA_SECURITY_KERBEROS_GSS_H
#define OTTLA_SECURITY_KERBEROS_GSS_H

#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>

#include "security/sasl.h"

/* clang-format off */
#define GSS_SYMBOLS(F) \
    F(GSS_C_NT_HOSTBASED_SERVICE) \
    F(GSS_KRB5_NT_PRINCIPAL_NAME) \
    F(gss_accept_sec_context) \
    F(gss_acquire_cred_from) \
    F(gss_delete_sec_context) \
    F(gss_display_name) \
    F(gss_display_status) \
    F(gss_import_name) \
    F(gss_init_sec_context) \
    F(gss_mech_krb5) \
    F(gss_release_buffer) \
    F(gss_release_cred) \
    F(gss_release_name) \
    F(gss_unwrap) \
    F(gss_wrap) \
    F(krb5_free_context) \
    F(krb5_free_default_realm) \
    F(krb5_free_host_realm) \
    F(krb5_get_default_realm) \
    F(krb5_get_host_realm) \
    F(krb5_init_context)
/* clang-format on */

#define GSS_FIELD(name) __typeof__(name) *(name);

struct gss_table {
    GSS_SYMBOLS(GSS_FIELD)
};

/* Filled by gss_load, and constant afterwards. */
extern struct gss_table gss;

/* Loads the library unless that is done. Safe from every thread. */
MUST_USE bool gss_load(struct security_failure *failure);

/* True unless `major` is an error; then the failure is the library's message. */
bool gss_check(OM_uint32 major, OM_uint32 minor, struct security_failure *failure);

/* The bytes as the library's input, which it does not change. */
gss_buffer_desc gss_input(struct view bytes);

/* Appends the library's output and releases it. */
void gss_take_output(gss_buffer_desc *token, struct buffer *output);

/* The path in the login module's option keyTab, which Java also takes after "file:"; or null. */
const char *gss_keytab(const struct sasl_settings *settings);

/* The credential of a principal (null: the default one, or for a server any), from the keytab or
 * ticket cache that `store` names. */
MUST_USE bool gss_acquire(const char *principal, gss_cred_usage_t usage,
                          const gss_key_value_set_desc *store, gss_cred_id_t *credential,
                          struct security_failure *failure);

/* The last two messages (RFC 4752, section 3.3) offer and choose a security layer. Kafka has none,
 * so both sides send the same and require it of the other. */
MUST_USE bool gss_write_no_layer(gss_ctx_id_t context, struct buffer *output,
                                 struct security_failure *failure);
MUST_USE bool gss_read_no_layer(gss_ctx_id_t context, struct view input,
                                struct security_failure *failure);

#endif
