/* The help text; its list of tools comes from their table. */
#include "cli/help.h"

#include <stdio.h>

#include "broker/metadata/feature_levels.h"
#include "cli/tools/tools.h"

static const char node_commands[] =
    "Ottla, a Kafka-compatible broker.\n"
    "\n"
    "  ottla server [server.properties] [--override key=value]...\n"
    "      Runs a broker until SIGTERM or SIGINT. With no configuration it runs in single-node\n"
    "      mode, listens on port 9092 and stores its data in ./data.\n"
    "\n"
    "      server.properties           a broker configuration file with Kafka's keys\n"
    "      -o, --override KEY=VALUE    sets one key; repeatable\n"
    "      -p, --print-settings        prints the effective settings and starts no broker\n"
    "\n"
    "      The variables KAFKA_X_Y and KAFKA_CFG_X_Y set the key x.y (__ is _, ___ is -).\n"
    "      Precedence, highest first: --override, KAFKA_CFG_X_Y, KAFKA_X_Y, the file.\n"
    "\n"
    "  ottla format --cluster-id ID [server.properties] [--override key=value]...\n"
    "      Formats the directories of log.dirs for this node.id and cluster, like kafka-storage\n"
    "      format. A formatted node needs no cluster.id in its configuration.\n"
    "\n"
    "      -t, --cluster-id ID         the same on all nodes of a cluster; see random-uuid\n"
    "      -c, --config FILE           the properties file\n"
    "      -g, --ignore-formatted      skips formatted directories instead of failing\n"
    "      -r, --release-version V     only " FEATURES_RELEASE " is supported\n"
    "      -S, --add-scram USER        as 'SCRAM-SHA-256=[name=NAME,password=PASSWORD]'\n"
    "      -f, --feature NAME=LEVEL    only the feature's current level is supported\n"
    "\n"
    "      Without controller.quorum.voters, one of these sets up a dynamic metadata quorum\n"
    "      (KIP-853). Single-node mode needs none of them.\n"
    "\n"
    "      -s, --standalone            this node is the only initial voter; a node that ran in\n"
    "                                  single-node mode keeps its data\n"
    "      -I, --initial-controllers ID@HOST:PORT:DIRECTORY_ID,...\n"
    "                                  the initial voters, the same list on each of them;\n"
    "                                  random-uuid generates a directory id\n"
    "      -N, --no-initial-controllers\n"
    "                                  this node joins an existing cluster\n"
    "\n"
    "  ottla recover --cluster-id NEW [--accept-loss] [server.properties] [--override K=V]...\n"
    "      Recovers from the permanent loss of a quorum: this stopped node becomes the only voter\n"
    "      and replica of a new cluster, with its local data. Committed records can be lost.\n"
    "      Without --accept-loss it is a dry run. See docs/operations.md.\n"
    "\n"
    "  ottla takeover [--dry-run] [--undo | --finish] [server.properties] [--override K=V]...\n"
    "      Takes over the data directories of a single stopped Kafka broker, as ottla server\n"
    "      does at its first start. See docs/migrating.md.\n"
    "\n"
    "      -n, --dry-run               only reports what the command would do\n"
    "      -U, --undo                  restores Kafka's files; discards all written since\n"
    "      -F, --finish                removes Kafka's original files, and so the way back\n"
    "\n"
    "  ottla topic                     lists, describes, creates, alters and deletes topics\n"
    "  ottla group                     shows groups of all types with their lag; moves offsets\n"
    "  ottla cluster                   shows brokers, the metadata quorum and reassignments\n"
    "  ottla produce TOPIC [VALUE]...  produces the values, or the lines of stdin\n"
    "  ottla consume TOPIC...          prints records\n"
    "  ottla replay TOPIC              produces the records of a dead-letter topic again\n"
    "  ottla mirror                    copies another cluster into this one, at the same offsets\n"
    "      These connect to -b HOST:PORT (localhost:9092), and have --json and --help.\n"
    "\n"
    "  ottla schema                    lists, compares, checks, registers and deletes schemas\n"
    "  ottla schema-registry [FILE]    runs only the Schema Registry, with Confluent's settings\n"
    "  ottla random-uuid               prints a new cluster id or directory id\n"
    "  ottla container-health          exits with 0 if the container's broker serves clients\n"
    "  ottla container-zookeeper H P   runs the image's stand-in for ZooKeeper at that address\n"
    "  ottla redpanda, ottla rpk       take the command lines of stacks written for Redpanda\n"
    "  ottla --help, -h                prints this text\n"
    "  ottla --version, -V             prints the version\n"
    "  ottla --list-tools              prints the names of Kafka's tools\n"
    "\n"
    "Exit codes: 0 on success, 1 on failure, 2 for a usage error.\n";

void help_print(void)
{
    fputs(node_commands, stdout);
    puts("\nKafka's tools, with Kafka's options and exit codes. Run `ottla TOOL --help`, or call\n"
         "this program through a link named TOOL or TOOL.sh:\n");
    for (const struct tool *tool = tools; tool->name != NULL; tool++) {
        printf("  %-32s%s\n", tool->name, tool->summary);
    }
    puts("\nConfiguration keys and defaults: docs/configuration.md.\n"
         "Try it:  ottla server &  ottla produce greetings hello; ottla consume greetings -e");
}
