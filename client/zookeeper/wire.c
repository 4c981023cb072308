/* Reading and writing the fields of ZooKeeper's frames. */
#include "client/zookeeper/wire.h"

#include <assert.h>

#include "base/bytes.h"

struct view wire_take(struct wire_reader *reader, size_t length)
{
    if (reader->is_short || length > reader->rest.length) {
        reader->is_short = true;
        return VIEW_EMPTY;
    }
    struct view taken = view_slice(reader->rest, 0, length);
    reader->rest = view_slice(reader->rest, length, reader->rest.length - length);
    return taken;
}

int32_t wire_take_int(struct wire_reader *reader)
{
    struct view bytes = wire_take(reader, sizeof(int32_t));
    return reader->is_short ? 0 : (int32_t)load_be32(bytes.data);
}

struct view wire_take_bytes(struct wire_reader *reader)
{
    int32_t length = wire_take_int(reader);
    return wire_take(reader, length > 0 ? (size_t)length : 0);
}

void wire_put_bytes(struct buffer *frame, struct view bytes)
{
    assert(bytes.length <= INT32_MAX);
    buffer_append_be32(frame, (uint32_t)bytes.length);
    buffer_append(frame, bytes.data, bytes.length);
}

size_t wire_begin_frame(struct buffer *output)
{
    buffer_append_be32(output, 0);
    return output->length - sizeof(int32_t);
}

void wire_end_frame(struct buffer *output, size_t start)
{
    assert(start + sizeof(int32_t) <= output->length);
    store_be32(output->data + start, (uint32_t)(output->length - start - sizeof(int32_t)));
}
