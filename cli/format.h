/* Data directories are made before the first start: `ottla format`, as kafka-storage format does.
 * Who has formatted a node's directories needs no cluster.id in its configuration. */
#ifndef OTTLA_CLI_FORMAT_H
#define OTTLA_CLI_FORMAT_H

#include <stdbool.h>

struct config;

/* Who votes on metadata where the configuration does not say it. */
enum format_voters {
    FORMAT_VOTERS_UNTOLD,        /* no option: the configuration says it, or nobody else is there */
    FORMAT_VOTERS_SELF,          /* --standalone: the first node of a new cluster */
    FORMAT_VOTERS_FOUND,         /* --no-initial-controllers: the node comes to a cluster */
    FORMAT_VOTERS_LISTED,        /* --initial-controllers: a new cluster begins with several */
};

struct format_settings {
    const char *cluster_id;      /* any text, as random-uuid prints it */
    bool ignore_formatted;       /* directories that are formatted already stay as they are */
    enum format_voters voters;
    const char *initial_voters;  /* listed: id@host:port:directoryId with commas between */
    const char *release;         /* of Kafka, whose features are asked for; null: not asked */
    const char **features;       /* name=level */
    int feature_count;
    const char **users;          /* the values of --add-scram (format_scram.h) */
    int user_count;
};

/* Formats the directories of log.dirs and says so on standard output. Exit code: 0 when all are
 * formatted, 1 when one cannot be, or was formatted before; a line on standard error says why, and
 * nothing was changed in the latter case. Standalone, a directory whose broker stood alone until
 * now is no such case: it keeps its data and becomes that of the first node. */
int format_run(const struct config *config, const struct format_settings *settings);

/* Prints a new cluster id. Exit code 0. */
int format_random_uuid(void);

#endif
