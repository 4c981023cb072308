/* The origin of a dead letter, from the headers that a share group, Spring, Connect, Streams or
 * Quarkus adds. Whoever could write the failed record could also forge these headers. */
#ifndef OTTLA_CLIENT_RECORDS_DEAD_LETTER_H
#define OTTLA_CLIENT_RECORDS_DEAD_LETTER_H

#include <jansson.h>

#include "protocol/records.h"

enum { DEAD_LETTER_TOPIC_MAX_BYTES = 249, DEAD_LETTER_TEXT_MAX_BYTES = 255 };

struct dead_letter_dialect;

/* The evidence that a record is the original of a dead letter with a copy. */
enum dead_letter_proof {
    PROOF_BYTES,     /* the copy has its bytes */
    PROOF_TIMESTAMP, /* the copy may be serialized again, but a header has the timestamp */
    PROOF_KEY,       /* the value is serialized again */
};

struct dead_letter {
    const struct dead_letter_dialect *dialect;   /* null: the record has no origin header */
    bool is_of_framework;                        /* and not of a share group */
    char topic[DEAD_LETTER_TOPIC_MAX_BYTES + 1]; /* empty: missing or not a legal name */
    int64_t partition;                           /* each is -1 if it is missing or malformed */
    int64_t offset;
    int64_t timestamp;
    enum dead_letter_proof proof;
    struct view group; /* these refer to the record, and may be null */
    struct view reason;
    struct view topic_id;
};

/* Takes any headers. Of repeated ones, those of the latest failure count. */
void dead_letter_read(const struct record *record, struct dead_letter *letter);

/* Whether the writer of the dialect, which may be null, has added a header of this name. */
bool dead_letter_adds(const struct dead_letter_dialect *dialect, struct view key);

/* The first line of a group or reason, within DEAD_LETTER_TEXT_MAX_BYTES. */
struct view dead_letter_line(struct view text);

/* The member "origin" of a record in the HTTP API. */
json_t *dead_letter_json(const struct dead_letter *letter);

#endif
