/* A stand-in for ZooKeeper, for stacks that run it from the Kafka image. It keeps the nodes below
 * /ottla in memory, and has no login. */
#ifndef OTTLA_CLI_CONTAINER_ZOOKEEPER_STAND_IN_H
#define OTTLA_CLI_CONTAINER_ZOOKEEPER_STAND_IN_H

/* `ottla container-zookeeper HOST PORT`; returns the exit code. An empty host is every address. */
int stand_in_main(int count, char **words);

#endif
