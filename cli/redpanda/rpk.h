/* Redpanda's rpk, as far as compose files use it (docs/reference/image.md#rpk). */
#ifndef OTTLA_CLI_REDPANDA_RPK_H
#define OTTLA_CLI_REDPANDA_RPK_H

/* `rpk ...`, and `ottla redpanda start ...`; words[0] is the name. Each returns the exit code. */
int rpk_main(int count, char **words);
int rpk_redpanda_main(int count, char **words);

#endif
