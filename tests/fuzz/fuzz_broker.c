/* The whole way of a client's request through a single broker, on each of its ports. */
#include "tests/fuzz/broker_harness.h"

static const enum framing framings[] = {FRAMING_KAFKA, FRAMING_KAFKA, FRAMING_MQTT, FRAMING_NONE,
                                        FRAMING_HTTP,  FRAMING_HTTP,  FRAMING_HTTP};

const struct fuzzed_world fuzzed_world = {"broker", framings, sizeof framings / sizeof *framings,
                                          .inputs_per_reset = 2000};
