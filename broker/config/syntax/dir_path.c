/* Like Java's getAbsolutePath, this resolves neither dots nor symbolic links. */
#include "broker/config/syntax/dir_path.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct view dir_path_absolute(struct view entry, char space[PATH_MAX])
{
    if (entry.length == 0 || entry.data[0] == '/' || getcwd(space, PATH_MAX) == NULL) {
        return entry;
    }
    size_t used = strcmp(space, "/") == 0 ? 0 : strlen(space);
    if (used + 1 + entry.length >= PATH_MAX) {
        return entry;
    }
    snprintf(space + used, PATH_MAX - used, "/%.*s", VIEW_PRINT(entry));
    return view_text(space);
}

bool dir_path_matches(struct view name, struct view entry)
{
    char space[PATH_MAX];
    return view_equal(name, entry) || (name.length > entry.length && name.data[0] == '/' &&
                                       view_equal(name, dir_path_absolute(entry, space)));
}
