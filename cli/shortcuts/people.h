/* The commands for people: `ottla topic` and the like, and what they share. */
#ifndef OTTLA_CLI_SHORTCUTS_PEOPLE_H
#define OTTLA_CLI_SHORTCUTS_PEOPLE_H

#include "cli/command/command.h"

#define OPTION_PROFILE \
    {"profile", "name", "A connection of `ottla profile`; the default is $OTTLA_PROFILE."}

/* The rows that people_connect reads. */
#define OPTIONS_PEOPLE                                                             \
    {"bootstrap-server|b", "host:port,...",                                        \
     "The brokers; the default is $OTTLA_BOOTSTRAP_SERVER, else localhost:9092."}, \
        OPTION_PROFILE, OPTION_COMMAND_CONFIG,                                     \
    {                                                                              \
        "command-property|X", "key=value", "A client setting.", OPTION_REPEATS     \
    }
#define OPTION_JSON {"json", NULL, "Print JSON."}
#define OPTION_NAMES \
    {"names", NULL, "Print only the names, one on each line.", OPTION_EXACT, "list"}
#define OPTION_YES {"yes|y", NULL, "Do not ask for confirmation on a terminal."}

/* The entry functions; words[0] is the command's name. They return the exit code. */
int people_topic_main(int count, char **words);
int people_group_main(int count, char **words);
int people_client_main(int count, char **words);
int people_transaction_main(int count, char **words);
int people_cluster_main(int count, char **words);
int people_produce_main(int count, char **words);
int people_consume_main(int count, char **words);
int people_trace_main(int count, char **words);
int people_backup_main(int count, char **words);
int people_restore_main(int count, char **words);
int people_scrub_main(int count, char **words);
int people_replay_main(int count, char **words);
int people_mirror_main(int count, char **words);
int people_acl_main(int count, char **words);
int people_user_main(int count, char **words);
int people_quota_main(int count, char **words);
int people_profile_main(int count, char **words);
int people_login_main(int count, char **words);
int people_doctor_main(int count, char **words);

/* `ottla cluster changes`, `recover` and `upgrade`. They return the exit code. */
int people_changes(struct command *command);
int people_recover(struct command *command);
int people_upgrade(struct command *command);

/* `ottla user import`, and `ottla export-kafka --dry-run` for a running cluster. */
int people_import_users(struct command *command);
int people_export_check_main(int count, char **words);

/* Applies -b, --registry, -X and --unset to a profile. Returns an error message, or null. */
MUST_USE const char *people_edit_profile(const struct command *command, struct props *settings);

/* Sets the default brokers and timeouts in command->props. */
void people_set_defaults(struct command *command);

/* Fills command->props. Prints any error. */
MUST_USE bool people_load_config(struct command *command);

/* The same with this file, or none, in place of --command-config. */
MUST_USE bool people_load_config_file(struct command *command, const char *path);

/* people_load_config, then creates the client. Prints any error. */
MUST_USE bool people_connect(struct command *command);

/* people_expect_words, then people_connect. Returns 0, or the exit code of their failure. */
MUST_USE int people_begin(struct command *command, int min, int max, const char *noun);

/* Prints a usage error unless there are so many words; `max` -1 is any number. */
MUST_USE bool people_expect_words(const struct command *command, int min, int max,
                                  const char *noun);

/* Whether the name matches one of the command's words as a pattern, or there is none. */
bool people_matches(const struct command *command, const char *name);

/* Prints the client's failure behind what was attempted. Returns 1. */
int people_error(const struct command *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Whether a question would be asked: stdin and stderr are terminals, and --yes is not given. */
bool people_asks(const struct command *command);

/* Asks the question then. False unless the answer is yes. */
MUST_USE bool people_ask(const struct command *command, const char *question);

/* The same, after a line that names the client's cluster. */
MUST_USE bool people_confirm(const struct command *command, const char *question);

/* A password from the terminal, without an echo, or else the first line of stdin. Null after an
 * error, which it prints. With `is_new`, a terminal asks twice. */
const char *people_read_password(const struct command *command, bool is_new);

/* Rewrites the progress line on stderr if that is a terminal; "" removes the line. */
void people_progress(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
