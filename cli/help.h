/* The texts of `ottla help`. */
#ifndef OTTLA_CLI_HELP_H
#define OTTLA_CLI_HELP_H

/* The help of a node command. For null or another word, the overview, which fits one screen. */
void help_print(const char *command);

/* Every command, and Kafka's tools. */
void help_print_all(void);

/* Reports the word with the nearest command, and returns the exit code. */
int help_unknown_command(const char *word);

/* `ottla completion`. Returns the exit code. */
int help_completion_main(int count, char **words);

#endif
