/* Only the Kerberos mechanism is used, never SPNEGO or another one that the system has. */
#include "security/kerberos/gss.h"

#include <assert.h>
#include <pthread.h>
#include <string.h>
#include <strings.h>

#include "io/kept_files.h"
#include "security/library.h"
#include "security/setting.h"

#define GSS_PLACE(name) {#name, offsetof(struct gss_table, name)},

enum { NO_SECURITY_LAYER = 1, LAYER_MESSAGE_BYTES = 4 };

struct gss_table gss;

static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct security_failure load_failure; /* empty: loaded */

static void load(void)
{
    static const struct library_symbol symbols[] = {GSS_SYMBOLS(GSS_PLACE){NULL, 0}};
    library_load("libgssapi_krb5.so.2", "Kerberos (package libgssapi-krb5-2 or krb5-libs)", symbols,
                 &gss, &load_failure);
}

bool gss_load(struct security_failure *failure)
{
    pthread_once(&once, load);
    return load_failure.text[0] == '\0' || security_fail(failure, "%s", load_failure.text);
}

bool gss_check(OM_uint32 major, OM_uint32 minor, struct security_failure *failure)
{
    if (!GSS_ERROR(major)) {
        return true;
    }
    OM_uint32 ignored;
    OM_uint32 position = 0;
    gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
    bool has_detail = minor != 0 && GSS_ROUTINE_ERROR(major) != GSS_S_DEFECTIVE_TOKEN;
    gss.gss_display_status(&ignored, has_detail ? minor : major,
                           has_detail ? GSS_C_MECH_CODE : GSS_C_GSS_CODE, GSS_C_NO_OID, &position,
                           &text);
    const struct view message = {text.value, text.length};
    security_fail(failure, "Kerberos: %.*s", VIEW_PRINT(message));
    gss.gss_release_buffer(&ignored, &text);
    return false;
}

gss_buffer_desc gss_input(struct view bytes)
{
    union {
        const uint8_t *given;
        void *taken;
    } pointer = {bytes.data};
    return (gss_buffer_desc){bytes.length, pointer.taken};
}

void gss_take_output(gss_buffer_desc *token, struct buffer *output)
{
    OM_uint32 ignored;
    assert(output->length == 0);
    if (token->length > 0) {
        buffer_append(output, token->value, token->length);
    }
    gss.gss_release_buffer(&ignored, token);
}

const char *gss_keytab(const struct sasl_settings *settings)
{
    const char *name = setting_of_option(settings, "keyTab").value;
    bool has_prefix = name != NULL && strncasecmp(name, "file:", strlen("file:")) == 0;
    return kept_files_path(has_prefix ? name + strlen("file:") : name);
}

bool gss_acquire(const char *principal, gss_cred_usage_t usage, const gss_key_value_set_desc *store,
                 gss_cred_id_t *credential, struct security_failure *failure)
{
    assert(gss.gss_mech_krb5 != NULL && *credential == GSS_C_NO_CREDENTIAL);
    OM_uint32 minor = 0;
    OM_uint32 major = GSS_S_COMPLETE;
    gss_name_t name = GSS_C_NO_NAME;
    gss_OID_set_desc mechanisms = {1, *gss.gss_mech_krb5};
    if (principal != NULL) {
        gss_buffer_desc text = gss_input(view_text(principal));
        major = gss.gss_import_name(&minor, &text, *gss.GSS_KRB5_NT_PRINCIPAL_NAME, &name);
    }
    if (!GSS_ERROR(major)) {
        major = gss.gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, &mechanisms, usage,
                                          store->count > 0 ? store : NULL, credential, NULL, NULL);
    }
    bool is_acquired = gss_check(major, minor, failure);
    gss.gss_release_name(&minor, &name);
    return is_acquired;
}

bool gss_write_no_layer(gss_ctx_id_t context, struct buffer *output,
                        struct security_failure *failure)
{
    assert(context != GSS_C_NO_CONTEXT);
    uint8_t bytes[LAYER_MESSAGE_BYTES] = {NO_SECURITY_LAYER};
    gss_buffer_desc plain = {sizeof bytes, bytes};
    gss_buffer_desc wrapped = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor;
    OM_uint32 major = gss.gss_wrap(&minor, context, 0, GSS_C_QOP_DEFAULT, &plain, NULL, &wrapped);
    gss_take_output(&wrapped, output);
    return gss_check(major, minor, failure);
}

/* An authorization id may follow the four bytes. Kafka does not use it either. */
bool gss_read_no_layer(gss_ctx_id_t context, struct view input, struct security_failure *failure)
{
    assert(context != GSS_C_NO_CONTEXT);
    gss_buffer_desc wrapped = gss_input(input);
    gss_buffer_desc plain = GSS_C_EMPTY_BUFFER;
    OM_uint32 minor;
    OM_uint32 major = gss.gss_unwrap(&minor, context, &wrapped, &plain, NULL, NULL);
    bool is_agreed = gss_check(major, minor, failure) &&
                     ((plain.length >= LAYER_MESSAGE_BYTES &&
                       (*(const uint8_t *)plain.value & NO_SECURITY_LAYER) != 0) ||
                      security_fail(failure, "the other side requires a SASL security layer"));
    gss.gss_release_buffer(&minor, &plain);
    return is_agreed;
}
