/* `ottla dev`: a broker or a cluster for tests (docs/reference/test-kit.md). */
#ifndef OTTLA_CLI_DEV_COMMAND_H
#define OTTLA_CLI_DEV_COMMAND_H

/* words[0] is the command's name. Returns the exit code. */
int dev_command_main(int count, char **words);

#endif
