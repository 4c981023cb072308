/* One run of rpk: its flags, its connection, and the commands. */
#ifndef OTTLA_CLI_REDPANDA_RPK_CALL_H
#define OTTLA_CLI_REDPANDA_RPK_CALL_H

#include "client/admin/offsets.h"
#include "client/client.h"
#include "client/schemas/remote_registry.h"

struct rpk_call {
    struct arena *arena;
    struct strings words;  /* those that are no flags; a command gets the ones after its name */
    struct props flags;    /* in order, without dashes; -X KEY=VALUE is the flag KEY */
    struct props settings; /* the client's properties, from rpk_prepare */
    bool has_brokers;      /* the address was given, or is that of an open listener here */
    struct client *client;
    const char *login;       /* USER:PASSWORD, from rpk_prepare; may be null */
    const char *open_admin;  /* HOST:PORT of an admin port that needs no login; may be null */
    bool admin_only_creates; /* other changes need a login there */
};

/* Whether the name is one of "a|b". `names` may be null. */
bool rpk_is_named(const char *name, const char *names);

/* Sorts the arguments. Flags may stand anywhere. `valued` names the command's flags that take a
 * value. Returns an error message, or null. */
MUST_USE const char *rpk_parse(struct strings arguments, const char *valued, struct rpk_call *call);

/* The values of a flag, by its names "long|short". */
struct strings rpk_values(struct rpk_call *call, const char *names);

/* The last one, or `otherwise`. */
const char *rpk_value(struct rpk_call *call, const char *names, const char *otherwise);

/* The values, split at commas. */
struct strings rpk_list(struct rpk_call *call, const char *names);

/* False, with a message, unless there is one word, or with `takes_many` at least one. */
MUST_USE bool rpk_expect_words(const struct rpk_call *call, bool takes_many);

/* Asks on stdin, unless --no-confirm is given. False, with a message, without a yes. */
MUST_USE bool rpk_confirm(struct rpk_call *call, const char *question);

/* Whether a boolean flag is given and not false. */
bool rpk_switch(struct rpk_call *call, const char *names);

/* Takes the connection's flags. False, with a message, if a flag is left that no one has taken. */
MUST_USE bool rpk_prepare(struct rpk_call *call);

/* rpk_prepare, and creates the client. */
MUST_USE bool rpk_connect(struct rpk_call *call);

/* Prints the client's failure after "unable to ". Returns 1. */
int rpk_fail(struct rpk_call *call, const char *action);

/* Appends cells up to a null, with control characters escaped. */
void rpk_add_cells(struct rpk_call *call, struct strings *cells, const char *const *row);
#define RPK_ROW(call, cells, ...) \
    rpk_add_cells(call, cells, (const char *const[]){__VA_ARGS__, NULL})

/* Prints cells, row by row, in rpk's layout. */
void rpk_print_table(struct strings cells, int columns);

/* The commands; each returns the exit code. */
int rpk_cluster_health(struct rpk_call *call);
int rpk_cluster_info(struct rpk_call *call);
int rpk_cluster_config_get(struct rpk_call *call);
int rpk_cluster_config_set(struct rpk_call *call);
int rpk_topic_create(struct rpk_call *call);
int rpk_topic_delete(struct rpk_call *call);
int rpk_topic_list(struct rpk_call *call);
int rpk_topic_describe(struct rpk_call *call);
int rpk_topic_alter_config(struct rpk_call *call);
int rpk_topic_produce(struct rpk_call *call);
int rpk_topic_consume(struct rpk_call *call);
int rpk_topic_add_partitions(struct rpk_call *call);
int rpk_topic_trim_prefix(struct rpk_call *call);
int rpk_group_list(struct rpk_call *call);
int rpk_group_describe(struct rpk_call *call);
int rpk_group_delete(struct rpk_call *call);
int rpk_group_seek(struct rpk_call *call);
int rpk_acl_create(struct rpk_call *call);
int rpk_acl_list(struct rpk_call *call);
int rpk_acl_delete(struct rpk_call *call);
int rpk_user_create(struct rpk_call *call);
int rpk_user_update(struct rpk_call *call);
int rpk_user_delete(struct rpk_call *call);
int rpk_user_list(struct rpk_call *call);
int rpk_schema_create(struct rpk_call *call);
int rpk_schema_get(struct rpk_call *call);
int rpk_subject_list(struct rpk_call *call);
int rpk_subject_delete(struct rpk_call *call);

/* The Kafka addresses of the flags or variables; may be null. */
const char *rpk_brokers(struct rpk_call *call);

/* Says on stderr that a property is accepted without an effect. */
void rpk_note_needless(const char *property);

/* The registry of -X registry.hosts, after rpk_prepare. */
struct remote_registry rpk_registry(struct rpk_call *call);

/* Replaces the words, which are regular expressions, with the topics that they match. */
MUST_USE bool rpk_match_topics(struct rpk_call *call);

/* The partitions of the topics with these numbers, or all of them. Fails if one is missing. */
MUST_USE bool rpk_find_partitions(struct rpk_call *call, struct strings topics,
                                  struct strings numbers, struct topic_partitions *partitions);

/* Appends the table of `rpk topic list` for the named topics, or for all. */
MUST_USE bool rpk_list_topics(struct rpk_call *call, bool includes_internal, struct strings *cells);

#endif
