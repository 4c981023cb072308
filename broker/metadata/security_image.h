/* The ACLs, SCRAM credentials, delegation tokens and client quotas of the metadata log. The image
 * has the latest tables, and each cluster image shares those of its time. Start it zeroed. */
#ifndef OTTLA_BROKER_METADATA_SECURITY_IMAGE_H
#define OTTLA_BROKER_METADATA_SECURITY_IMAGE_H

#include "broker/metadata/record_table.h"

struct security_image {
    /* access_control_entry_record, by resource type, pattern type, resource name, principal, host,
     * operation and permission type */
    struct record_table *acls;
    struct record_table *acls_by_id;
    /* user_scram_credential_record, by name and mechanism */
    struct record_table *credentials;
    /* delegation_token_record, by token id */
    struct record_table *tokens;
    /* client_quota_record, by entity and key. The controller sorts an entity's parts by type. */
    struct record_table *quotas;
};

/* Another reference to each table. */
struct security_image security_image_share(const struct security_image *image);

/* Releases the references; the image is empty afterwards. */
void security_image_free(struct security_image *image);

/* The type of the record with this id, if it is one that security_image_apply takes; else null. */
const struct message_type *security_record_type(int16_t id);

/* Applies a decoded record. Removing something that is not there has no effect. */
void security_image_apply(struct security_image *image, const struct message_type *type,
                          const void *record);

/* Appends the records that rebuild it. */
void security_image_snapshot(const struct security_image *image, struct record_list *records);

#endif
