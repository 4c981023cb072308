/* Transaction markers: control batches with one record, whose key says commit or abort and whose
 * value has the coordinator epoch (KIP-98). */
#ifndef OTTLA_PROTOCOL_CONTROL_H
#define OTTLA_PROTOCOL_CONTROL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"

/* Appends a transaction marker batch (control + transactional) in Kafka's format, with base offset
 * 0 and leader epoch -1. */
void batch_write_marker(struct buffer *out, int64_t producer_id, int16_t epoch,
                        int32_t coordinator_epoch, bool commit, int64_t timestamp_ms);

/* Writes BATCH_HEADER_BYTES: a batch without records, which only takes up this offset. */
void batch_write_empty(uint8_t *batch, int64_t offset);

/* Reads a marker; STATUS_INVALID for another kind of batch. The checksum is not checked. */
MUST_USE enum status batch_read_marker(struct view batch, bool *commit, int32_t *coordinator_epoch);

#endif
