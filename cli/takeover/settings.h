/* Translates Kafka's dynamic configs. A config that is left out gets a warning; one whose loss
 * could delete data or change who gets in fails. */
#ifndef OTTLA_CLI_TAKEOVER_SETTINGS_H
#define OTTLA_CLI_TAKEOVER_SETTINGS_H

#include "cli/takeover/catalog.h"

/* Appends the ConfigRecords of a topic. */
bool settings_add_topic(const struct catalog *catalog, const char *topic,
                        struct record_list *records);

/* Kafka's static settings are not in its data. A topic with records that the built-in retention
 * would have deleted had another one, and gets an unlimited one. Its logs must be imported. */
void settings_keep_old_records(const struct catalog *catalog, const struct catalog_topic *topic,
                               struct record_list *records);

/* Appends the ConfigRecords of the broker and of groups, and checks the node's properties. */
bool settings_add_others(const struct catalog *catalog, struct record_list *records);

#endif
