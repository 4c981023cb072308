/* The by_duration form of share.auto.offset.reset. */
#ifndef OTTLA_BROKER_CONFIG_SYNTAX_DURATION_H
#define OTTLA_BROKER_CONFIG_SYNTAX_DURATION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"

/* Parses by_duration:PnDTnHnMn.nS as Java's Duration does, into whole milliseconds. False if the
 * text has another form, or the duration is negative or does not fit. */
bool config_by_duration_parse(struct view text, int64_t *duration_ms);

#endif
