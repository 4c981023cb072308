/* The file is empty until a listener has SASL. A formatted volume without it is Kafka's or from an
 * older release, and its nodes have Bitnami's default. */
#include "cli/container/node_password.h"

#include "base/base64.h"
#include "base/log.h"
#include "io/file_whole.h"
#include "security/openssl.h"
#include "security/scram.h"

enum { MAX_BYTES = 1024, DERIVED_BYTES = 30 };

static const char *path_of(struct plan *plan)
{
    return plan_text(plan, "%s/.node-password", plan->data_path);
}

/* The password of the volume: empty if there is no choice yet, and null after a logged error. */
static const char *read_stored(struct plan *plan)
{
    struct buffer content = {0};
    if (plan->stored.cluster_id[0] == '\0') {
        return "";
    }
    enum status status = file_read_whole(path_of(plan), MAX_BYTES, &content);
    const char *text = plan_text(plan, "%.*s", VIEW_PRINT(buffer_view(&content)));
    buffer_free(&content);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_error(PLAN_LOG, "Cannot read %s: %s.", path_of(plan), status_text(status));
        return NULL;
    }
    return status == STATUS_OK ? text : BITNAMI_PASSWORD;
}

static const char *derive(struct plan *plan, const char *own)
{
    struct security_failure failure = {0};
    struct buffer text = {0};
    uint8_t key[SCRAM_KEY_MAX_BYTES];
    if (!openssl_load(&failure) ||
        !scram_salt_password(SASL_SCRAM_SHA_256, view_text(own), VIEW_LITERAL("ottla nodes"),
                             SCRAM_MIN_ITERATIONS, key)) {
        log_error(PLAN_LOG, "Cannot derive the nodes' password with OpenSSL. %s", failure.text);
        return NULL;
    }
    base64_encode((struct view){key, DERIVED_BYTES}, &text);
    const char *password = text_of(&plan->arena, buffer_view(&text));
    buffer_free(&text);
    return password;
}

enum status node_password_choose(struct plan *plan, const char *own)
{
    plan->node_password = read_stored(plan);
    if (plan->node_password != NULL && plan->node_password[0] == '\0') {
        plan->node_password = own != NULL ? derive(plan, own) : BITNAMI_PASSWORD;
    }
    return plan->node_password != NULL ? STATUS_OK : STATUS_IO;
}

enum status node_password_save(struct plan *plan)
{
    bool is_new = plan->stored.cluster_id[0] == '\0';
    if (!plan->is_bitnami || (plan->node_password == NULL && !is_new)) {
        return STATUS_OK;
    }
    const char *stored = read_stored(plan);
    if (stored == NULL || stored[0] != '\0') {
        return stored != NULL ? STATUS_OK : STATUS_IO;
    }
    const char *password = plan->node_password != NULL ? plan->node_password : "";
    enum status status = file_replace(path_of(plan), view_text(password), true);
    if (status != STATUS_OK) {
        log_error(PLAN_LOG, "Cannot write %s: %s.", path_of(plan), status_text(status));
    }
    return status;
}
