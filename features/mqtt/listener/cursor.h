/* The records of one partition that a client has yet to look at. For its time offline they come
 * from the leader's index, and for the time since then from the feed. */
#ifndef OTTLA_FEATURES_MQTT_LISTENER_CURSOR_H
#define OTTLA_FEATURES_MQTT_LISTENER_CURSOR_H

#include "features/mqtt/listener/client.h"

struct mqtt_cursor {
    struct list_link link;
    struct mqtt_client *client;
    struct mqtt_feed *feed;
    struct uuid topic_id;
    int64_t offset;
    int64_t turn_end;    /* at this offset the next cursor gets its turn */
    int64_t offline_end; /* the head when the session resumed */
    int64_t queued_end;  /* all its messages from here on have QoS 0 */
    int64_t fence;       /* retained messages wait for the records below it */

    /* Private. */
    int64_t sought_to; /* from here to offline_end, the spans are not known yet */
    struct spans spans;
    struct mqtt_seeker seeker;
};

/* Adds a cursor to the client, finds one, and removes one. */
struct mqtt_cursor *mqtt_cursor_new(struct mqtt_client *client, struct mqtt_feed *feed,
                                    int64_t offset, int64_t offline_end);
struct mqtt_cursor *mqtt_cursor_find(const struct mqtt_client *client,
                                     const struct mqtt_feed *feed);
void mqtt_cursor_free(struct mqtt_cursor *cursor);

/* Adds records that the feed has reached. */
void mqtt_cursor_add(struct mqtt_cursor *cursor, struct span span);

/* Skips the records that are known to be of no interest. False if none is left below `end`, or if
 * the topic is gone. */
bool mqtt_cursor_settle(struct mqtt_cursor *cursor, int64_t end);

/* After that: the records to read next. False while a seek is needed; the client will be woken. */
bool mqtt_cursor_next(struct mqtt_cursor *cursor, struct span *span);

#endif
