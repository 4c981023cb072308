/* The prefix, before an ISO 8601 duration. */
#include "broker/config/syntax/duration.h"

#include <stdlib.h>
#include <string.h>

#include "base/moment.h"

#define PREFIX "by_duration:"

bool config_by_duration_parse(struct view text, int64_t *duration_ms)
{
    if (!view_starts_with(text, VIEW_LITERAL(PREFIX))) {
        return false;
    }
    char *copy = view_copy_text(text);
    bool is_valid = strlen(copy) == text.length &&
                    moment_parse_duration(copy + strlen(PREFIX), duration_ms) && *duration_ms >= 0;
    free(copy);
    return is_valid;
}
