/* Decides whether this cluster's value of a broker key is at least as strict as the source's: it
 * admits no further client, and deletes no record sooner. */
#ifndef OTTLA_FEATURES_MIRROR_COPY_STRICTNESS_H
#define OTTLA_FEATURES_MIRROR_COPY_STRICTNESS_H

#include "client/admin/configs.h"

/* Whether a listener of the broker that is not for controllers has neither TLS nor SASL. */
bool strictness_has_plaintext(struct arena *arena, const struct resource_config *broker);

/* For an entry of `theirs` whose value is `here` instead. The promotion copies the keys of
 * `copied`. False unless a rule knows the key. */
bool strictness_is_kept(struct arena *arena, const struct resource_config *theirs,
                        const struct resource_config *ours, const struct admin_config *entry,
                        const char *here, struct strings copied);

#endif
