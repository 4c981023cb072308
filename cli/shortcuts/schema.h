/* `ottla schema`. */
#ifndef OTTLA_CLI_SHORTCUTS_SCHEMA_H
#define OTTLA_CLI_SHORTCUTS_SCHEMA_H

/* words[0] is the command's name. Returns the exit code. */
int people_schema_main(int count, char **words);

#endif
