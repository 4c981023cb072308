/* Errors as Kafka's Java client reports them: an exception class and a message. */
#ifndef OTTLA_CLIENT_FAILURE_H
#define OTTLA_CLIENT_FAILURE_H

#include <stdbool.h>

#include "base/arena.h"
#include "messages/errors.h"

/* Failures of the client itself, outside the range of protocol error codes. A lost connection is
 * KAFKA_NETWORK_EXCEPTION, and a missed deadline is KAFKA_REQUEST_TIMED_OUT. */
enum {
    FAILURE_ARGUMENT = -100000, /* the caller's input is invalid */
    FAILURE_PROTOCOL,           /* the response is malformed */
    FAILURE_UNRESOLVED,         /* the host name has no address */
    FAILURE_TLS,                /* a certificate or the TLS settings are not accepted */
    FAILURE_OTHER_CLUSTER,      /* an advertised address leads to another cluster */
    FAILURE_INTERRUPTED,        /* client_config.interrupt_fd is readable */
};

enum { FAILURE_MESSAGE_BYTES = 2048 };

/* The outcome for one topic, partition or group of a request. */
struct failure {
    int code;            /* enum kafka_error or FAILURE_*; 0 is success */
    const char *message; /* not null when the code is not 0 */
};

/* Storage for the most recent failure of a client or a channel. Longer messages are truncated. */
struct last_failure {
    int code;
    char message[FAILURE_MESSAGE_BYTES];
};

/* "org.apache.kafka.common.errors.TopicExistsException"; never null. */
const char *failure_exception(int code);

/* Kafka's default message for the code; never null. */
const char *failure_default_message(int code);

/* The failure of an error code and an error message from a response. A null or empty message
 * becomes the default one. */
struct failure failure_of(struct arena *arena, int code, struct view message);

/* "exception class: message", as Java prints a Throwable. */
const char *failure_text(struct arena *arena, struct failure failure);

/* Stores a failure; the arguments may refer to the previous message. Returns false. */
bool failure_set(struct last_failure *last, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
