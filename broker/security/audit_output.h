/* The destination of the audit log: a bounded queue, and a thread that writes it to standard error
 * or a file. A line that exceeds a limit or cannot be written is dropped and counted; the count
 * appears in the log itself and in a metric. */
#ifndef OTTLA_BROKER_SECURITY_AUDIT_OUTPUT_H
#define OTTLA_BROKER_SECURITY_AUDIT_OUTPUT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "base/view.h"

enum audit_event { AUDIT_LOGIN, AUDIT_LOGIN_FAILED, AUDIT_DENIED, AUDIT_CHANGE, AUDIT_EVENTS };

/* Takes the value of ottla.audit.log. `is_secured` decides whether "auto" turns the log on. Call it
 * before other threads run. On a failure it logs the key and the cause. */
MUST_USE enum status audit_output_open(const char *setting, bool is_secured);

/* Writes the queued lines, for at most two seconds, and turns the log off. */
void audit_output_close(void);

/* Whether lines are written at all. */
bool audit_output_is_on(void);

/* Whether a line for this event is to be made now. Over the rate limit it counts as dropped. */
bool audit_output_admit(enum audit_event event);

/* Queues an admitted line. `fields` is JSON members, each preceded by a comma. */
void audit_output_put(enum audit_event event, struct view fields);

/* The number of lines dropped since the start. */
uint64_t audit_output_dropped(void);

#endif
