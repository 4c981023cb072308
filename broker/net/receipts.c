/* A receipt joins the connection's output between two responses, and belongs to no request. */
#include "broker/net/receipts.h"

#include "base/bytes.h"
#include "broker/net/connection.h"

enum { FRAME_BYTES = 4 + 8, IDLE_DELAY_MS = 1000 };

static void send_receipt(struct shard_timer *timer)
{
    struct connection *connection = container_of(timer, struct connection, receipts.timer);
    struct receipts *receipts = &connection->receipts;
    uint8_t frame[4 + FRAME_BYTES] = {0};
    store_be32(frame, FRAME_BYTES);
    store_be64(frame + 8, receipts->read_bytes);
    evbuffer_add(connection->out, frame, sizeof frame);
    receipts->reported_bytes = receipts->read_bytes;
    shard_defer(connection->shard, &connection->flush);
}

void receipts_note(struct connection *connection, size_t bytes)
{
    struct receipts *receipts = &connection->receipts;
    receipts->read_bytes += receipts->are_wanted ? bytes : 0;
    uint64_t unreported = receipts->read_bytes - receipts->reported_bytes;
    bool hurries = unreported >= RECEIPT_SLACK_BYTES;
    if (unreported > 0 && (!receipts->timer.set || (hurries && !receipts->is_hurried))) {
        receipts->is_hurried = hurries;
        receipts->timer.run = send_receipt;
        shard_timer_set(connection->shard, &receipts->timer,
                        hurries ? RECEIPT_DELAY_MS : IDLE_DELAY_MS);
    }
}

void receipts_stop(struct receipts *receipts)
{
    shard_timer_stop(&receipts->timer);
}

bool receipt_decode(struct view frame, uint64_t *bytes)
{
    bool is_receipt = frame.length == FRAME_BYTES && load_be32(frame.data) == 0;
    if (is_receipt) {
        *bytes = load_be64(frame.data + 4);
    }
    return is_receipt;
}
