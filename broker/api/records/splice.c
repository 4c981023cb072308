/* The output buffer holds a reference to each block or file until its bytes are sent. */
#include "broker/api/records/splice.h"

#include <assert.h>
#include <event2/buffer.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/net/connection.h"
#include "broker/net/file_range.h"
#include "broker/net/transport.h"
#include "broker/replica/read.h"
#include "io/file.h"
#include "io/problems.h"
#include "storage/partition_log.h"

enum { COPY_BELOW_BYTES = 1024 };

static void free_copy(const void *data, size_t length, void *copy)
{
    (void)data;
    (void)length;
    free(copy);
}

/* For a file of a simulation, which has no descriptor. */
static void add_file_copy(struct evbuffer *out, const struct log_part *part, size_t skip,
                          size_t length)
{
    uint8_t *copy = memory_new_zero(length, 1);
    size_t got = 0;
    enum status status = file_read(part->file, part->position + skip, copy, length, &got);
    assert(status != STATUS_OK || got == length);
    (void)status; /* the client then finds a corrupt batch, as with a file that shrinks */
    evbuffer_add_reference(out, copy, length, free_copy, copy);
}

/* The tag is the partition group, which handles it like any other failed read. */
static void range_unreadable(const struct file_range_error *failure)
{
    struct shard *shard = failure->connection->shard;
    problem_note(PROBLEM_DISK_SEND, ABOUT(.subject = view_text(file_path(failure->file))),
                 "Cannot read %s at position %" PRIu64
                 " for the client at %s: %s. Dropping the connection.",
                 file_path(failure->file), failure->position, failure->connection->address,
                 failure->error == 0 ? "unexpected end of file" : strerror(failure->error));
    unread_tell(shard, failure->tag, failure->error == 0 ? STATUS_CORRUPT : STATUS_IO);
}

void splice_log_read(struct connection *connection, const struct log_read *read, size_t skip,
                     size_t length, uint64_t group_id)
{
    for (const struct log_part *part = read->parts; length > 0; part++) {
        assert(part < read->parts + read->part_count);
        if (skip >= part->length_bytes) {
            skip -= part->length_bytes;
            continue;
        }
        size_t taken = part->length_bytes - skip < length ? part->length_bytes - skip : length;
        if (part->slice.block == NULL && file_descriptor(part->file) < 0) {
            add_file_copy(connection->out, part, skip, taken);
        } else if (part->slice.block == NULL) {
            file_range_add(connection, part->file, part->position + skip, taken, range_unreadable,
                           group_id);
        } else if (taken < COPY_BELOW_BYTES) {
            evbuffer_add(connection->out, part->slice.data + skip, taken);
            response_budget_add_copy(connection, taken);
        } else {
            response_budget_add_slice(
                connection, (struct slice){part->slice.block, part->slice.data + skip, taken});
        }
        skip = 0;
        length -= taken;
    }
}

bool splice_takes_memory(const struct connection *connection, const struct log_read *read)
{
    return read->part_count > 0 && !connection->closed &&
           (read->parts[0].slice.block != NULL || transport_tls(connection->transport) != NULL);
}
