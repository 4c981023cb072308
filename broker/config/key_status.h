/* The handling of settings that have no effect: a rejected key stops the start, and ignored keys
 * are listed in the log. The status of each key is a column of keys.tsv. */
#ifndef OTTLA_BROKER_CONFIG_KEY_STATUS_H
#define OTTLA_BROKER_CONFIG_KEY_STATUS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/status.h"
#include "base/view.h"
#include "broker/config/config.h"

/* No key: `redpanda start` hands its cluster properties to the broker under this name. */
#define CONFIG_REDPANDA_PROPERTIES "redpanda.cluster.properties"

enum { KEY_LIST_BYTES = 700 };

/* Key names for one log line, which is "<title>: a, b, c". Names that do not fit continue on
 * another line. Set `title` and zero the rest. */
struct key_list {
    const char *title;
    size_t length;
    char names[KEY_LIST_BYTES];
};

/* Adds a name. */
void key_list_add(struct key_list *list, struct view name);

/* Logs the names that were added, if any, and empties the list. */
void key_list_log(struct key_list *list);

/* Logs an error for each rejected key, also in the form listener.name.NAME.key, whose value is
 * neither empty nor the default. STATUS_UNSUPPORTED when there is one. */
MUST_USE enum status config_check_rejected(const struct config *config);

/* Logs an error for each unknown name that is close to a key for retention, access or backups,
 * unless that key is set too. STATUS_INVALID when there is one. */
MUST_USE enum status config_check_mistyped(const struct config *config);

/* Logs the ignored keys and the unknown names that are set. Values are never logged. */
void config_log_notes(const struct config *config);

/* Logs the supported keys with this prefix that are set, also for one listener, under the title. */
void config_log_unused(const struct config *config, const char *prefix, const char *title);

#endif
