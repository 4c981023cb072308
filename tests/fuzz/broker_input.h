/* Turns a fuzzer's input into the traffic of a connection.
 *
 * The first byte chooses the port. With its top bit the rest is sent as it is, which fuzzes the
 * framing. Otherwise it is messages between separators, and each gets the length and the checksums
 * that a mutation would rarely keep right. samples.py makes such inputs. */
#ifndef OTTLA_TESTS_FUZZ_BROKER_INPUT_H
#define OTTLA_TESTS_FUZZ_BROKER_INPUT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/view.h"

#define INPUT_SEPARATOR "\n--\n"

enum { INPUT_IS_RAW = 0x80 };

enum framing {
    FRAMING_NONE,
    FRAMING_KAFKA, /* a size before each message */
    FRAMING_MQTT,  /* the remaining length after the first byte */
    FRAMING_HTTP,  /* a Content-Length header, and a connection for each message */
};

/* A connection to that port of the loopback address, or -1. */
int input_connect(uint16_t port);

/* Sends the messages, and reads until the broker has responded to all, closes, or is silent for a
 * moment. `ids` has pairs of a placeholder and the topic id that replaces it. False if the port is
 * closed. */
bool input_send(uint16_t port, enum framing framing, struct view messages, struct view ids);

#endif
