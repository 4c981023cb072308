/* `ottla rest-proxy`: the REST Proxy as a process of its own, with Confluent's settings. */
#ifndef OTTLA_CLI_REST_PROXY_COMMAND_H
#define OTTLA_CLI_REST_PROXY_COMMAND_H

/* words[0] is the command's name. Returns the exit code. */
int rest_proxy_command_main(int count, char **words);

#endif
