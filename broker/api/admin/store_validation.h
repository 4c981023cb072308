/* Validates a change of a broker's TLS stores on that broker, which alone can read its files. */
#ifndef OTTLA_BROKER_API_ADMIN_STORE_VALIDATION_H
#define OTTLA_BROKER_API_ADMIN_STORE_VALIDATION_H

#include "broker/config/store_keys.h"
#include "broker/request/request.h"

/* Zeroed: no change. */
struct store_changes {
    struct store_setting *items; /* in the request's arena */
    size_t count;
    bool is_too_long;
};

/* Adds the config if it is a store key; a null value removes it. */
void store_changes_add(struct request *request, struct store_changes *changes, struct view name,
                       struct view value);

/* Why the resource cannot take the changes; the null view if it can, and if the controller has to
 * reject the request anyway. */
struct view store_changes_fault(struct request *request, int8_t type, struct view resource,
                                const struct store_changes *changes, bool replaces);

#endif
