/* The help texts. A node command's paragraph in the reference is also its own help. */
#include "cli/help.h"

#include <stdio.h>
#include <string.h>

#include "base/nearest.h"
#include "broker/metadata/feature_levels.h"
#include "cli/tools/tools.h"

static const char overview[] =
    "Ottla, a Kafka-compatible broker.\n"
    "\n"
    "Usage: ottla COMMAND [options]\n"
    "\n"
    "  server                          run a broker\n"
    "  dev                             run a temporary cluster for tests\n"
    "  produce, consume                write and read records\n"
    "  topic, group, schema            manage topics, groups and schemas\n"
    "  apply, export                   create what a file declares, or print one\n"
    "  cluster, client, transaction    see brokers, changes, clients and transactions\n"
    "  doctor                          find what is wrong, and why\n"
    "  user, acl, quota                manage logins, rights and limits\n"
    "  login, profile, completion      set up this terminal\n"
    "  trace, replay                   follow a record, or resend dead letters\n"
    "  backup, restore, scrub          protect the data\n"
    "  mirror, takeover, export-kafka  move from Kafka, and back\n"
    "  format, recover, random-uuid    prepare or repair a node's directories\n"
    "  schema-registry, rest-proxy     run one service alone\n"
    "\n"
    "  ottla help COMMAND              its options\n"
    "  ottla help all                  every command, and Kafka's tools\n"
    "  ottla version\n"
    "\n"
    "Try it:  ottla dev    and then    ottla produce greetings hello\n";

static const char reference[] =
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
    "  ottla dev [--brokers N] [--port PORT] [--init FILE]\n"
    "      Runs a temporary broker or cluster for tests. See ottla dev --help.\n"
    "\n"
    "  ottla apply -f FILE             creates a file's topics, users, ACLs, schemas and records\n"
    "  ottla export                    prints a cluster as such a file\n"
    "  ottla topic                     lists, describes, creates, alters and deletes topics\n"
    "  ottla group                     shows groups of all types with their lag; moves offsets\n"
    "  ottla client                    lists connections, rates, errors and slow requests\n"
    "  ottla transaction               lists and aborts open transactions\n"
    "  ottla cluster                   shows, configures, drains and rebalances the brokers\n"
    "  ottla produce TOPIC [VALUE]...  produces the values, or the lines of stdin\n"
    "  ottla consume TOPIC...          prints records\n"
    "  ottla doctor                    checks a cluster for common problems, with remedies\n"
    "  ottla user                      lists, creates and deletes SCRAM users\n"
    "  ottla acl                       lists, adds and deletes ACLs\n"
    "  ottla quota                     lists, sets and deletes client quotas\n"
    "  ottla trace TOPIC PART OFFSET   shows the groups and clients that consumed a record\n"
    "  ottla replay TOPIC              produces the records of a dead-letter topic again\n"
    "  ottla backup                    creates, lists, verifies and deletes backups\n"
    "  ottla restore                   brings a topic back from a backup\n"
    "  ottla scrub                     checks the stored logs for corruption\n"
    "  ottla mirror                    copies another cluster into this one, at the same offsets\n"
    "  ottla login                     signs in with a company login, and saves a profile\n"
    "  ottla profile                   saves connections under a name, for --profile\n"
    "      These connect to -b HOST:PORT (localhost:9092), and have --help; most have --json.\n"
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
    "  ottla recover --cluster-id ID [options] [server.properties] [--override K=V]...\n"
    "      Rebuilds a lost controller quorum on this stopped controller. With the cluster's own\n"
    "      id, all nodes keep their data. With a new id, this node becomes the only voter and\n"
    "      replica of a new cluster. See docs/guide/lost-data.md.\n"
    "\n"
    "      --from DIRECTORY            takes the metadata log from another node's data directory\n"
    "      --accept-loss               without it, a dry run that lists what may be lost\n"
    "\n"
    "  ottla takeover [--dry-run] [--undo | --finish] [server.properties] [--override K=V]...\n"
    "      Takes over the data directories of a single stopped Kafka broker, as ottla server\n"
    "      does at its first start. See docs/guide/migrate.md.\n"
    "\n"
    "      -n, --dry-run               only reports what the command would do\n"
    "      -U, --undo                  restores Kafka's files; discards all written since\n"
    "      -F, --finish                removes Kafka's original files, and so the undo\n"
    "\n"
    "  ottla export-kafka --to DIR[,DIR]... [options] [server.properties] [--override K=V]...\n"
    "      Writes the data of this stopped node as directories on which Apache Kafka 4.4 starts.\n"
    "      Segments are hard links, and Ottla can still start. See docs/guide/go-back.md.\n"
    "\n"
    "      -T, --to DIR[,DIR]...       empty directories: one, or one for each of log.dirs\n"
    "      -n, --dry-run               only lists the topics and the losses; needs no --to\n"
    "      -a, --accept-loss           goes ahead without the items that are listed as losses\n"
    "      -A, --accept-settings       the same only for settings, not for records or rights\n"
    "      -b, --bootstrap-server H:P  with --dry-run: checks a running cluster instead\n"
    "      -C, --copy                  copies the segments instead\n"
    "      -W, --save-state DIR        the first step on each node of a cluster; exports nothing\n"
    "      -R, --states DIR            the second step: DIR has the saved states of all nodes\n"
    "      -X, --without-nodes ID,...  nodes that are lost, and have no saved state\n"
    "\n"
    "  ottla schema                    lists, compares, checks, registers and deletes schemas\n"
    "  ottla schema-registry [FILE]    runs only the Schema Registry, with Confluent's settings\n"
    "  ottla rest-proxy [FILE]         runs only the REST Proxy, with Confluent's settings\n"
    "  ottla completion                prints the completion for bash: source <(ottla completion)\n"
    "  ottla random-uuid               prints a new cluster id or directory id\n"
    "  ottla container-configure       writes the container's variables to its properties files\n"
    "  ottla container-health          exits with 0 if the container's broker serves clients\n"
    "  ottla container-zookeeper H P   runs the image's stand-in for ZooKeeper at that address\n"
    "  ottla redpanda, ottla rpk       take the command lines of stacks written for Redpanda\n"
    "  ottla help [COMMAND | all]      or --help, -h\n"
    "  ottla version                   or --version, -V\n"
    "  ottla --list-tools              prints the names of Kafka's tools\n"
    "\n"
    "Exit codes: 0 on success, 1 on failure, 2 for a usage error.\n";

#define ENTRY "  ottla "

/* The entry after the one at `at`, or null. */
static const char *next_entry(const char *at)
{
    const char *found = strstr(at, "\n" ENTRY);
    return found != NULL ? found + 1 : NULL;
}

static struct view name_of(const char *entry)
{
    const char *name = entry + strlen(ENTRY);
    return (struct view){(const uint8_t *)name, strcspn(name, " ,")};
}

void help_print(const char *command)
{
    for (const char *at = reference; command != NULL && at != NULL; at = next_entry(at)) {
        if (view_is(name_of(at), command) && next_entry(at) != NULL) {
            int length = (int)(next_entry(at) - at);
            printf("Usage:\n%.*s", length - (at[length - 2] == '\n'), at);
            return;
        }
    }
    fputs(overview, stdout);
}

void help_print_all(void)
{
    fputs(reference, stdout);
    puts("\nKafka's tools, with Kafka's options and exit codes. Run `ottla TOOL --help`, or call\n"
         "this program through a link named TOOL or TOOL.sh:\n");
    for (const struct tool *tool = tools; tool->name != NULL; tool++) {
        printf("  %-34s  %s\n", tool->name, tool->summary);
    }
}

int help_unknown_command(const char *word)
{
    struct nearest nearest = {view_text(word)};
    for (const char *at = reference; at != NULL; at = next_entry(at)) {
        nearest_offer(&nearest, name_of(at));
    }
    for (const struct tool *tool = tools; tool->name != NULL; tool++) {
        nearest_offer(&nearest, view_text(tool->name));
    }
    fprintf(stderr, "ottla: unknown command: %s\n", word);
    if (nearest.best.data != NULL) {
        fprintf(stderr, "Did you mean ottla %.*s ?\n", VIEW_PRINT(nearest.best));
    }
    fputs("See ottla --help.\n", stderr);
    return 2;
}

int help_completion_main(int count, char **words)
{
    static const char script[] = {
#include "cli/completion.h"
    };
    if (count > 1 && (strcmp(words[1], "--help") == 0 || strcmp(words[1], "-h") == 0)) {
        help_print("completion");
        return 0;
    }
    if (count > 2 || (count == 2 && strcmp(words[1], "bash") != 0)) {
        fputs("ottla completion prints the script for bash. The packages also install those for "
              "zsh and fish.\n",
              stderr);
        return 2;
    }
    return fwrite(script, sizeof script, 1, stdout) != 1 || fflush(stdout) != 0;
}
