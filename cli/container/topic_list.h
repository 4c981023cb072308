/* The list in KAFKA_CREATE_TOPICS: NAME[:PARTITIONS[:REPLICAS[:CLEANUP_POLICY]]], separated. */
#ifndef OTTLA_CLI_CONTAINER_TOPIC_LIST_H
#define OTTLA_CLI_CONTAINER_TOPIC_LIST_H

#include "base/arena.h"
#include "base/status.h"
#include "messages/create_topics.h"

/* Parses the list into the topics of a request. A line break and each character of `separators`
 * end an entry; an omitted number is the broker's default. A malformed entry is logged and left
 * out. STATUS_LIMIT when the arena is full. */
MUST_USE enum status topic_list_parse(const char *list, const char *separators, struct arena *arena,
                                      struct create_topics_request *request);

#endif
