/* One run of rpk: its flags, its connection, and the commands. */
#ifndef OTTLA_CLI_REDPANDA_RPK_CALL_H
#define OTTLA_CLI_REDPANDA_RPK_CALL_H

#include "client/client.h"

struct rpk_call {
    struct arena *arena;
    struct strings words;  /* those that are no flags; a command gets the ones after its name */
    struct props flags;    /* in order, without dashes; -X KEY=VALUE is the flag KEY */
    struct props settings; /* the client's properties, from rpk_prepare */
    bool has_brokers;      /* the address was given, or is that of an open listener here */
    struct client *client;
};

/* Sorts the arguments. Flags may stand anywhere. Returns an error message, or null. */
MUST_USE const char *rpk_parse(struct strings arguments, struct rpk_call *call);

/* The values of a flag, by its names "long|short". */
struct strings rpk_values(struct rpk_call *call, const char *names);

/* The last one, or `otherwise`. */
const char *rpk_value(struct rpk_call *call, const char *names, const char *otherwise);

/* Whether a boolean flag is given and not false. */
bool rpk_switch(struct rpk_call *call, const char *names);

/* Takes the connection's flags. False, with a message, if a flag is left that no one has taken. */
MUST_USE bool rpk_prepare(struct rpk_call *call);

/* rpk_prepare, and creates the client. */
MUST_USE bool rpk_connect(struct rpk_call *call);

/* Prints the client's failure after "unable to ". Returns 1. */
int rpk_fail(struct rpk_call *call, const char *action);

/* Prints cells, row by row, in rpk's layout. */
void rpk_print_table(struct strings cells, int columns);

/* The commands; each returns the exit code. */
int rpk_cluster_health(struct rpk_call *call);
int rpk_cluster_info(struct rpk_call *call);
int rpk_cluster_config_set(struct rpk_call *call);
int rpk_topic_create(struct rpk_call *call);
int rpk_topic_delete(struct rpk_call *call);
int rpk_topic_list(struct rpk_call *call);
int rpk_topic_describe(struct rpk_call *call);
int rpk_topic_alter_config(struct rpk_call *call);
int rpk_topic_produce(struct rpk_call *call);
int rpk_user_create(struct rpk_call *call);

/* Appends the table of `rpk topic list` for the named topics, or for all. */
MUST_USE bool rpk_list_topics(struct rpk_call *call, bool includes_internal, struct strings *cells);

#endif
