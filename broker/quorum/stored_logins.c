/* Reads the log once more, and decodes only the records of SCRAM users. */
#include "broker/quorum/stored_logins.h"

#include "broker/replica/log_reader.h"
#include "broker/security/credentials.h"
#include "protocol/codec.h"

enum { READ_STEP_BYTES = 1024 * 1024 };

static void apply_record(void *image, const struct batch_header *header,
                         const struct record *record)
{
    int16_t id;
    int16_t version;
    struct view body;
    struct arena arena;
    (void)header;
    if (metadata_record_open(record->value, &id, &version, &body) != STATUS_OK ||
        (id != user_scram_credential_record_type.id &&
         id != remove_user_scram_credential_record_type.id)) {
        return;
    }
    const struct message_type *type = security_record_type(id);
    union {
        struct user_scram_credential_record added;
        struct remove_user_scram_credential_record removed;
    } decoded;
    arena_init(&arena, READ_STEP_BYTES);
    if (message_has_version(type, version) &&
        message_decode_whole(type, version, body, &arena, &decoded) == STATUS_OK) {
        security_image_apply(image, type, &decoded);
    }
    arena_free(&arena);
}

void stored_logins_load(struct partition_log *log, struct credentials *credentials)
{
    struct security_image image = {0};
    struct log_reader reader = {0};
    enum status status;
    log_reader_start(&reader, log, apply_record, &image);
    while ((status = log_reader_step(&reader, READ_STEP_BYTES)) == STATUS_OK) {
    }
    if (status == STATUS_NOT_FOUND) { /* an unreadable part may have deleted a user */
        credentials_update(credentials, &image);
    }
    log_reader_free(&reader);
    security_image_free(&image);
}
