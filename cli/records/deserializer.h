/* Kafka's standard deserializers, as far as the console consumer prints their results. */
#ifndef OTTLA_CLI_RECORDS_DESERIALIZER_H
#define OTTLA_CLI_RECORDS_DESERIALIZER_H

#include "base/buffer.h"
#include "client/util/text.h"

enum deserializer {
    DESERIALIZER_STRING, /* and the others that leave the bytes as they are */
    DESERIALIZER_SHORT,
    DESERIALIZER_INTEGER,
    DESERIALIZER_LONG,
    DESERIALIZER_FLOAT,
    DESERIALIZER_DOUBLE,
    DESERIALIZER_BOOLEAN,
};

/* Finds one by its Java class name. Returns an error message, or null. */
MUST_USE const char *deserializer_find(struct arena *arena, const char *class_name,
                                       enum deserializer *deserializer);

/* Appends the text of a value that is not null. False if it has the wrong size. */
MUST_USE bool deserializer_print(enum deserializer deserializer, struct view bytes,
                                 struct buffer *out);

#endif
