/* The distinct schema ids in the records of a batch, for a topic with schema validation. */
#ifndef OTTLA_BROKER_API_RECORDS_SCHEMA_IDS_H
#define OTTLA_BROKER_API_RECORDS_SCHEMA_IDS_H

#include "broker/config/topic_config.h"
#include "protocol/record_stream.h"

enum { SCHEMA_IDS_MAX = 256, SCHEMA_ID_BYTES = 17 };

/* Byte 0 and an id, or byte 1 and a GUID; padded with zeros. */
struct schema_id {
    uint8_t bytes[SCHEMA_ID_BYTES];
    bool is_of_value;
};

/* Starts zeroed. */
struct schema_ids {
    struct schema_id *items; /* owned */
    int count;
    struct {
        struct schema_id id;
        bool is_null;
        bool has_id;
        bool is_next_header;
    } sides[2]; /* the current record's key and value */
};

/* A record_observer for a struct schema_ids. */
void schema_ids_observe(void *ids, enum record_part part, struct view start, size_t length);

/* Adds the ids of the record that was observed. Returns why it is invalid, or null. */
const char *schema_ids_add_record(struct schema_ids *ids, const struct topic_settings *settings);

#endif
