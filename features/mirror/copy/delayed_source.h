/* The delayed records that wait at the source. A failure is that of the source's client. */
#ifndef OTTLA_FEATURES_MIRROR_COPY_DELAYED_SOURCE_H
#define OTTLA_FEATURES_MIRROR_COPY_DELAYED_SOURCE_H

#include "client/admin/offsets.h"
#include "features/mirror/copy/session.h"

/* The partitions that have some, sorted, with their number as `offset`. A source that cannot export
 * them names only the topic, with partition -1. `topic` is any that the mirror may read. */
MUST_USE bool delayed_source_list(struct mirror_session *session, struct arena *arena,
                                  const char *topic, struct partition_offsets *waiting);

/* ReadDelayed. */
MUST_USE bool delayed_source_read(struct mirror_session *session, struct arena *arena,
                                  const char *topic, struct read_delayed_request request,
                                  struct read_delayed_response *response);

#endif
