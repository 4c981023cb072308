/* Backslashes in the value of a variable. Kafka's images copy the value into a properties file,
 * where they escape characters and continue lines. Ottla reads it the same way, and only so. */
#ifndef OTTLA_BROKER_CONFIG_SYNTAX_VARIABLE_TEXT_H
#define OTTLA_BROKER_CONFIG_SYNTAX_VARIABLE_TEXT_H

#include "base/arena.h"
#include "base/status.h"
#include "base/view.h"

struct variable_text {
    struct view value;
    bool is_unescaped;    /* it had backslashes, and is read as in a properties file */
    bool drops_backslash; /* such as that of \d, which a properties file reads as d */
};

/* Reads the value of that key. STATUS_LIMIT if the arena is full. */
MUST_USE enum status variable_text_read(struct view key, struct view literal, struct arena *arena,
                                        struct variable_text *text);

#endif
