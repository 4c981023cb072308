/* The identity of a cluster, store, backup or topic. Data is followed, reused or removed only for
 * IDENTITY_SAME. A missing id proves nothing: the caller needs other evidence, such as equal
 * content, or the operator's word. */
#ifndef OTTLA_BASE_IDENTITY_H
#define OTTLA_BASE_IDENTITY_H

#include "base/uuid.h"

enum identity { IDENTITY_UNKNOWN, IDENTITY_SAME, IDENTITY_DIFFERENT };

/* Compares ids in text form. A null or empty one is missing. */
static inline enum identity identity_of_text(struct view known, struct view seen)
{
    if (known.length == 0 || seen.length == 0) {
        return IDENTITY_UNKNOWN;
    }
    return view_equal(known, seen) ? IDENTITY_SAME : IDENTITY_DIFFERENT;
}

/* Compares UUIDs. The zero UUID is missing. */
static inline enum identity identity_of_uuid(struct uuid known, struct uuid seen)
{
    if (uuid_is_zero(known) || uuid_is_zero(seen)) {
        return IDENTITY_UNKNOWN;
    }
    return uuid_equal(known, seen) ? IDENTITY_SAME : IDENTITY_DIFFERENT;
}

#endif
