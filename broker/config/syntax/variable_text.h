/* Backslashes in the value of a variable. Kafka's images copy the value into a properties file,
 * where they escape characters and continue lines; taken literally they are ordinary characters.
 * The literal reading comes first wherever it can be meant. */
#ifndef OTTLA_BROKER_CONFIG_SYNTAX_VARIABLE_TEXT_H
#define OTTLA_BROKER_CONFIG_SYNTAX_VARIABLE_TEXT_H

#include "base/arena.h"
#include "base/status.h"
#include "base/view.h"

struct variable_text {
    struct view value;
    struct view fallback; /* if `value` is literal and the other reading differs; else null */
    bool is_unescaped;    /* `value` is read as in a properties file */
};

/* Reads the value of that key. STATUS_LIMIT if the arena is full. */
MUST_USE enum status variable_text_read(struct view key, struct view literal, struct arena *arena,
                                        struct variable_text *text);

#endif
