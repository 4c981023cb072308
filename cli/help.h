/* The text of `ottla --help`. */
#ifndef OTTLA_CLI_HELP_H
#define OTTLA_CLI_HELP_H

/* Prints it on stdout. */
void help_print(void);

#endif
