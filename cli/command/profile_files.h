/* Connection profiles: properties files in $XDG_CONFIG_HOME/ottla/profiles. The link `current`
 * there names the one in use. Functions that return false or null have printed the error. */
#ifndef OTTLA_CLI_COMMAND_PROFILE_FILES_H
#define OTTLA_CLI_COMMAND_PROFILE_FILES_H

#include "cli/command/command.h"

/* The names of all profiles, sorted. False, with a message, if they cannot be listed. */
bool profile_names(struct arena *arena, struct strings *names);

/* The name of the profile in use; "" if there is none. */
const char *profile_current(struct arena *arena);

/* Makes it the one in use; null chooses none. */
MUST_USE bool profile_use(struct arena *arena, const char *name);

/* Adds the profile's settings. */
MUST_USE bool profile_load(struct arena *arena, const char *name, struct props *settings);

/* The same, but a profile that does not exist has none. */
MUST_USE bool profile_load_if_present(struct arena *arena, const char *name,
                                      struct props *settings);

/* Where `ottla login` keeps the profile's token. */
const char *profile_token_path(struct arena *arena, const char *name);

/* Replaces the profile atomically, with mode 0600. Settings with a null value are left out. */
MUST_USE bool profile_save(struct arena *arena, const char *name, struct props settings);

/* Deletes the profile with its tokens. It is then no longer in use. */
MUST_USE bool profile_delete(struct arena *arena, const char *name);

/* For Kafka's tools: makes the profile of --profile the --command-config, and its brokers the
 * default of --bootstrap-server. */
MUST_USE bool profile_as_options(struct options *options);

/* Marks the registry's settings in a profile as used, because only some commands need them. */
void profile_ignore_registry(struct props *settings);

/* Adds the profile of --profile or $OTTLA_PROFILE to command->props. Without either, it adds the
 * one in use, unless the command `has_own_target`: its login must not reach another cluster. */
MUST_USE bool profile_apply(struct command *command, bool has_own_target);

#endif
