/* The frame around a tool: option parsing, --help and --version, the client, and error output. */
#ifndef OTTLA_CLI_COMMAND_COMMAND_H
#define OTTLA_CLI_COMMAND_COMMAND_H

#include "client/client.h"
#include "cli/command/options.h"

/* The release of Apache Kafka whose tools these follow. */
#define COMMAND_KAFKA_VERSION "4.4.0"

/* The rows that command_connect reads. */
#define OPTIONS_BOOTSTRAP                                                            \
    {"bootstrap-server|broker-list", "host:port,...", "The brokers to connect to."}, \
        OPTIONS_ZOOKEEPER
#define OPTIONS_ZOOKEEPER                               \
    {"zookeeper", "connect string", "", OPTION_HIDDEN}, \
    {                                                   \
        "zk-tls-config-file", "file", "", OPTION_HIDDEN \
    }
#define OPTION_BOOTSTRAP_CONTROLLER \
    {"bootstrap-controller", "host:port,...", "The controllers to connect to."}
#define OPTION_COMMAND_CONFIG {"command-config", "file", "A properties file with client settings."}

struct command;

/* A table of these ends with a row of zeros. */
struct subcommand {
    const char *name;
    const char *help;
    int (*run)(struct command *command);
};

struct command_spec {
    const char *name; /* "kafka-topics" */
    const char *description;
    const struct option_spec *options;
    int (*run)(struct command *command);  /* returns the exit code; unused with sub-commands */
    const struct subcommand *subcommands; /* chosen by the first word */
    const char *words;     /* "<file>": the other words, for the help text; null: there are none */
    bool help_succeeds;    /* --help goes to stdout with exit code 0, not to stderr with 1 */
    int usage_code;        /* the exit code of a usage error; 0 stands for 1 */
    bool takes_no_profile; /* although it has the options of a connection */
};

struct command {
    const struct command_spec *spec;
    struct arena *arena;           /* freed when the command ends */
    const struct options *options; /* its words exclude the sub-command */
    struct props props;            /* client properties */
    struct client *client;         /* set by command_connect */
    struct relay *relay;           /* set by it too if the requests go through ZooKeeper */
    bool needs_no_broker;          /* then it waits neither for one nor for a missing ZooKeeper */
};

/* Runs a command; words[0] is its name. Returns the exit code, which is 1 when stdout cannot be
 * written. */
int command_main(const struct command_spec *spec, int count, char **words);

/* Prints the message and a pointer to --help on stderr. Returns the usage_code. */
int command_usage_error(const struct command *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Prints a line on stderr. Returns 1. */
int command_error(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints the client's last failure on stderr, with its exception class. Returns 1. */
int command_client_error(const struct command *command);

/* Unless `is_complete`, warns on stderr that a list of `things` lacks those of a coordinator. */
void command_warn_if_partial(bool is_complete, const char *things);

/* Prints a usage error unless the option was given. */
MUST_USE bool command_require(const struct command *command, const char *option);

/* Adds the file of --command-config, if there is one, to command->props. Prints any error. */
MUST_USE bool command_load_config(struct command *command);

/* Creates the client from the bootstrap options and command->props, and warns of the properties
 * that were not taken by then. Prints any error. No connection is made yet. */
MUST_USE bool command_start_client(struct command *command, const char *default_client_id);

/* command_load_config and command_start_client, for the admin tools. */
MUST_USE bool command_connect(struct command *command);

#endif
