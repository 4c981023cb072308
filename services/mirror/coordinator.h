/* A mirror's coordinator: copies everything except records, in rounds, and drives a promotion.
 * Each step is idempotent, so another broker can take over at any time. */
#ifndef OTTLA_SERVICES_MIRROR_COORDINATOR_H
#define OTTLA_SERVICES_MIRROR_COORDINATOR_H

#include "services/mirror/session.h"

/* The thread's function. */
void mirror_coordinator_run(struct mirror_host *host);

/* The steps of a round. Each adds its failures to the session's report. `synced` is a memo of the
 * topics that are up to date. mirror_sync_topics is false if the source's topics are unknown. */
bool mirror_sync_topics(struct mirror_session *session, struct arena *arena,
                        const struct mirror_status *status, struct buffer *synced);
void mirror_sync_groups(struct mirror_session *session, struct arena *arena,
                        const struct mirror_status *status);
void mirror_sync_acls(struct mirror_session *session, struct arena *arena);

#endif
