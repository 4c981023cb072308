/* Each range knows how much the connection will have sent when it is over, so that the one that is
 * being sent, and how far, follows from what was sent. It ends with its piece of the output. */
#include "broker/net/file_range.h"

#include <assert.h>
#include <errno.h>
#include <event2/buffer.h>
#include <stdlib.h>

#include "base/list.h"
#include "base/memory.h"
#include "broker/net/connection.h"
#include "broker/net/transport.h"
#include "io/file.h"

struct file_range {
    struct list_link link;       /* in the connection's, in the order they are sent */
    struct file *file;
    uint64_t position;
    size_t length;
    uint64_t over_at;            /* bytes that the connection has sent then */
    void (*on_read_error)(const struct file_range_error *failure);
    uint64_t tag;
};

static void range_over(struct evbuffer_file_segment const *segment, int flags, void *argument)
{
    struct file_range *range = argument;
    (void)segment;
    (void)flags;
    list_remove(&range->link);
    file_unref(range->file);
    memory_free(range);
}

static void free_copy(const void *data, size_t length, void *copy)
{
    (void)data;
    (void)length;
    memory_free(copy);
}

static void add_copy(struct file_range_error *range, struct file *file, size_t length,
                     void (*on_read_error)(const struct file_range_error *failure))
{
    struct connection *connection = range->connection;
    response_budget_add_copy(connection, length);
    uint8_t *copy = memory_new(length);
    size_t got = 0;
    enum status status = file_read(file, range->position, copy, length, &got);
    if (status == STATUS_OK && got == length) {
        evbuffer_add_reference(connection->out, copy, length, free_copy, copy);
        return;
    }
    memory_free(copy);
    connection->has_unreadable = true;
    range->position += status == STATUS_OK ? got : 0;
    range->error = status == STATUS_OK ? 0 : EIO;
    on_read_error(range);
}

void file_range_add(struct connection *connection, struct file *file, uint64_t position,
                    size_t length, void (*on_read_error)(const struct file_range_error *failure),
                    uint64_t tag)
{
    assert(file_descriptor(file) >= 0 && length > 0);
    if (transport_tls(connection->transport) != NULL) {
        add_copy(&(struct file_range_error){connection, file, position, 0, tag}, file, length,
                 on_read_error);
        return;
    }
    struct file_range *range = memory_new_zero(1, sizeof *range);
    struct evbuffer_file_segment *segment = evbuffer_file_segment_new(
        file_descriptor(file), (ev_off_t)position, (ev_off_t)length, 0);
    assert(segment != NULL);
    range->file = file_ref(file);
    range->position = position;
    range->length = length;
    range->on_read_error = on_read_error;
    range->tag = tag;
    list_push_back(&connection->ranges, &range->link);
    evbuffer_file_segment_add_cleanup_cb(segment, range_over, range);
    evbuffer_add_file_segment(connection->out, segment, 0, (ev_off_t)length);
    evbuffer_file_segment_free(segment); /* the buffer has its own reference */
    range->over_at = connection->sent_bytes + evbuffer_get_length(connection->out);
}

/* What reading a page of a file fails with; 0: the file ends before it. A socket has other ones. */
static bool is_of_file(int error)
{
    return error == 0 || error == EIO || error == EUCLEAN || error == EBADMSG;
}

bool file_range_failed(struct connection *connection, int error)
{
    struct list_link *link = list_first(&connection->ranges);
    if (link == NULL || !is_of_file(error)) {
        return false;
    }
    const struct file_range *range = container_of(link, struct file_range, link);
    assert(range->over_at > connection->sent_bytes);
    uint64_t left = range->over_at - connection->sent_bytes;
    if (left > range->length) {
        return false; /* something else is before it */
    }
    range->on_read_error(&(struct file_range_error){
        connection, range->file, range->position + range->length - left, error, range->tag});
    return true;
}
