/* The whole way of another node's request, on the inter-broker and the controller listener. A node
 * believes its peers, so one input can leave a Raft group waiting for a leader that does not exist.
 * The resets are therefore frequent. */
#include "tests/fuzz/broker_harness.h"

static const enum framing framings[] = {FRAMING_KAFKA, FRAMING_KAFKA};

const struct fuzzed_world fuzzed_world = {"peer", framings, sizeof framings / sizeof *framings,
                                          .inputs_per_reset = 500, .is_trusting = true};
