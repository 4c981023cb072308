/* `ottla apply` and `ottla export`. */
#ifndef OTTLA_CLI_SHORTCUTS_APPLY_H
#define OTTLA_CLI_SHORTCUTS_APPLY_H

/* words[0] is the command's name. They return the exit code. */
int people_apply_main(int count, char **words);
int people_export_main(int count, char **words);

#endif
