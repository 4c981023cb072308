/* A real broker on threads of the fuzzer's process, which gets each input through a socket.
 *
 * The process has its own network and its own temporary file system, so an input that names a host
 * reaches none. world.py supplies the settings and the first state, to which the broker returns
 * at intervals. Besides a sanitizer's report or an assert, these are findings: a response that
 * cannot be encoded, a broker that ends by itself or does not stop, and a start that fails.
 *
 * OTTLA_FUZZ_LOG=1 shows the broker's log. With OTTLA_FUZZ_HISTORY=FOLDER, the inputs since the
 * last reset are saved there; pass them in order to repeat a finding that needs several. */
#ifndef OTTLA_TESTS_FUZZ_BROKER_HARNESS_H
#define OTTLA_TESTS_FUZZ_BROKER_HARNESS_H

#include <stdbool.h>
#include <stddef.h>

#include "tests/fuzz/broker_input.h"

struct fuzzed_world {
    const char *name;             /* in world.py */
    const enum framing *framings; /* of its ports */
    size_t port_count;
    unsigned inputs_per_reset;
    /* The inputs are a peer's, which may have the node stop or restart, as after a quorum recovery,
     * or wait for another leader. Otherwise it must also start from the state that they leave. */
    bool is_trusting;
};

/* Each target defines it. */
extern const struct fuzzed_world fuzzed_world;

#endif
