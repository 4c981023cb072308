/* Kafka's images write their variables to a properties file, which scripts read and edit before the
 * launch. Here the broker reads the variables itself, so such a file counts only after an edit. */
#ifndef OTTLA_CLI_CONTAINER_RENDERED_H
#define OTTLA_CLI_CONTAINER_RENDERED_H

#include "cli/container/plan.h"

/* Whether the file has no settings, or only those that rendered_write has put there. A file that
 * cannot be read or parsed is not blank: loading it reports the cause. */
bool rendered_is_blank(struct plan *plan, const char *path);

/* Writes the variables to the image's own files, where these are blank and writable. */
void rendered_write(struct plan *plan);

/* Unsets each variable whose line in this file was changed or removed. */
void rendered_prefer_edits(struct plan *plan, const char *path);

#endif
