/* The controller's commands for mirrors. See controller.h for the rules of all commands. */
#ifndef OTTLA_BROKER_CONTROLLER_MIRRORS_H
#define OTTLA_BROKER_CONTROLLER_MIRRORS_H

#include "broker/controller/controller.h"
#include "messages/mirrors.h"

/* AlterMirror: an operator's change. `clock_epoch`, here and below, is the leader epoch that a
 * partition of any Ottla cluster would get after a restart now. */
struct refusal controller_alter_mirror(const struct controller *controller,
                                       const struct alter_mirror_request *request,
                                       int64_t clock_epoch, struct arena *arena,
                                       struct record_list *records);

/* UpdateMirror: a change by the mirror itself. */
MUST_USE enum status controller_update_mirror(const struct controller *controller,
                                              const struct update_mirror_request *request,
                                              int64_t clock_epoch, struct arena *arena,
                                              struct record_list *records,
                                              struct update_mirror_response *response);

/* Appends the mirror's record with this state and a new revision. `last_epoch` is the highest
 * leader epoch that the source's clients may have seen. */
void mirror_record_state(const struct mirror_record *mirror, int state, int64_t last_epoch,
                         struct record_list *records);

/* Rejects a client's change of something that a mirrored topic takes from its source. */
struct refusal mirror_check_change(const struct controller *controller,
                                   const struct topic_image *topic, const char *subject,
                                   struct arena *arena);

#endif
