/* Loads a manifest from files, in any encoding that an editor saves. */
#ifndef OTTLA_CLIENT_PROVISION_MANIFEST_FILES_H
#define OTTLA_CLIENT_PROVISION_MANIFEST_FILES_H

#include "client/provision/manifest.h"

/* An empty manifest that reads real files. */
struct manifest manifest_new(struct arena *arena);

/* Adds a file, standard input for "-", or a directory's .yaml and .yml files. A failure
 * becomes the manifest's error. */
void manifest_load(struct manifest *manifest, const char *path);

/* The same for a directory that may be missing or have no such file. Returns their number. */
int manifest_load_directory(struct manifest *manifest, const char *path);

#endif
