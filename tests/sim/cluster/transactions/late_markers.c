/* Delayed markers: a copy of a coordinator's WriteTxnMarkers reaches its node up to seconds later.
 * The original stands for the retry that has overtaken it. */
#include <string.h>

#include "broker/request/node_call.h"
#include "messages/write_txn_markers.h"
#include "protocol/codec.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/transactions/ledger.h"
#include "tests/sim/cluster/world.h"

enum { COPIES = 32, COPY_BYTES = 256, COPY_ONCE_IN = 2 };
enum { SHORT_DELAY_MS = 200, LONG_DELAY_MS = 4000 };

struct copy {
    int node; /* 0: unused */
    int16_t version;
    size_t length;
    uint8_t body[COPY_BYTES];
};

static struct copy copies[COPIES];
static struct caller sender;

static void ignored(void *owner, const void *response)
{
    (void)owner;
    (void)response;
}

static void arrive(void *context, uint64_t tag)
{
    struct copy *copy = context;
    struct write_txn_markers_request request;
    struct view body = {copy->body, copy->length};
    struct arena arena;
    (void)tag;
    arena_init(&arena, SIZE_MAX / 2);
    enum status status =
        message_decode(&write_txn_markers_request_type, copy->version, &body, &arena, &request);
    world_require(status == STATUS_OK, "a marker cannot be decoded");
    if (sender.call_count < CALLS_MOST && !clients_are_stopping()) {
        world_say("a late marker goes to node %d", copy->node);
        caller_ask(&sender, copy->node, API_WRITE_TXN_MARKERS, copy->version, &request, ignored);
    }
    arena_free(&arena);
    copy->node = 0;
}

static void delay_copy(const struct node_call *call, const void *message)
{
    struct copy *copy = &copies[world_random(COPIES)];
    struct buffer body = {0};
    if (copy->node != 0) {
        return;
    }
    enum status status =
        message_encode_to(&write_txn_markers_request_type, call->api_version, message, &body);
    world_require(status == STATUS_OK && body.length <= COPY_BYTES, "a marker cannot be encoded");
    *copy = (struct copy){call->node, call->api_version, body.length};
    memcpy(copy->body, body.data, body.length);
    buffer_free(&body);
    ledger_later(world_chance(2) ? SHORT_DELAY_MS : LONG_DELAY_MS, arrive, copy);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
void __real_node_call(struct shard *shard, struct node_call *call, const void *message);
void __wrap_node_call(struct shard *shard, struct node_call *call, const void *message);

void __wrap_node_call(struct shard *shard, struct node_call *call, const void *message)
{
    if (ledger.is_used && call->api_key == API_WRITE_TXN_MARKERS && world_chance(COPY_ONCE_IN)) {
        delay_copy(call, message);
    }
    __real_node_call(shard, call, message);
}
/* NOLINTEND(bugprone-reserved-identifier) */

void late_markers_start(void)
{
    memset(copies, 0, sizeof copies);
    caller_start(&sender, LEDGER_FIRST_PLACE + 1 + LEDGER_PARTITIONS + PROCESSORS, NULL);
}
