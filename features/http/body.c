/* The framing of HTTP/1.1 requests (RFC 9112, sections 6 and 7.1). */
#include "features/http/body.h"

#include <ctype.h>
#include <errno.h>
#include <event2/buffer.h>
#include <poll.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/min_max.h"

enum { RECEIVE_BYTES = 32 * 1024, LINE_MAX_BYTES = 16 * 1024, MAX_DIGITS = 15 };

/* Takes the digits from the front of the text. -1 if there are none, or too many. */
static int64_t take_number(struct view *text, int base)
{
    static const char digits[] = "0123456789abcdef";
    int64_t number = 0;
    size_t count = 0;
    for (const char *digit;
         count < text->length && count <= MAX_DIGITS &&
         (digit = memchr(digits, tolower(text->data[count]), (size_t)base)) != NULL;) {
        number = ++count <= MAX_DIGITS ? number * base + (digit - digits) : -1;
    }
    *text = (struct view){text->data + count, text->length - count};
    return count > 0 ? number : -1;
}

/* The next line without its end, or the null view if it is incomplete. */
static struct view take_line(struct view *text)
{
    const uint8_t *end = text->length > 0 ? memchr(text->data, '\n', text->length) : NULL;
    if (end == NULL) {
        return VIEW_NULL;
    }
    struct view line = {text->data, (size_t)(end - text->data)};
    *text = (struct view){end + 1, text->length - line.length - 1};
    line.length -= line.length > 0 && end[-1] == '\r';
    return line;
}

static struct view value_of(struct view line, const char *name)
{
    size_t length = strlen(name);
    if (line.length < length || strncasecmp((const char *)line.data, name, length) != 0) {
        return VIEW_NULL;
    }
    return view_trim_blanks((struct view){line.data + length, line.length - length});
}

/* Whether the line is to be hidden. Two lengths that differ make the body invalid. */
static bool note_length(struct http_head *head, struct view line, int64_t min_bytes)
{
    struct view digits = value_of(line, "Content-Length:");
    struct view coding = value_of(line, "Transfer-Encoding:");
    int64_t length = BODY_INVALID;
    if (digits.data == NULL && coding.data == NULL) {
        return false;
    }
    if (digits.data != NULL) {
        int64_t number = take_number(&digits, 10);
        length = number >= 0 && digits.length == 0 ? number : BODY_INVALID;
    } else if (coding.length == strlen("chunked") && value_of(coding, "chunked").data != NULL) {
        length = BODY_CHUNKED;
    }
    if (min_bytes > 0 && length < min_bytes) {
        return false;
    }
    head->body_length = !head->has_length || head->body_length == length ? length : BODY_INVALID;
    head->has_length = true;
    return true;
}

/* evhttp removes only whole lines, so the input starts with one. A hidden line does not match
 * again. */
void http_head_scan(struct http_head *head, struct evbuffer *input, int64_t min_bytes)
{
    if (head->has_ended) {
        return;
    }
    uint8_t *start = evbuffer_pullup(input, -1);
    struct view rest = {start, evbuffer_get_length(input)};
    for (struct view line; !head->has_ended && (line = take_line(&rest)).data != NULL;) {
        head->has_ended = line.length == 0;
        if (note_length(head, line, min_bytes)) {
            start[line.data - start] = 'X';
        }
    }
}

/* False if the line is invalid at this point. */
static bool read_framing(struct body_reader *reader, struct view line)
{
    if (reader->part == CHUNK_DATA_END) {
        reader->part = CHUNK_SIZE;
        return line.length == 0;
    }
    if (reader->part == CHUNK_TRAILER) {
        reader->has_ended = line.length == 0;
        reader->trailer_bytes += line.length;
        return reader->trailer_bytes <= LINE_MAX_BYTES;
    }
    int64_t size = take_number(&line, 16);
    line = view_trim_blanks(line);
    if (size < 0 || (line.length > 0 && line.data[0] != ';')) {
        return false;
    }
    reader->left_bytes = (uint64_t)size;
    reader->part = size > 0 ? CHUNK_DATA_END : CHUNK_TRAILER;
    return true;
}

/* Moves received bytes to the body until that has `end_bytes`. */
static void decode(struct body_reader *reader, struct buffer *body, size_t end_bytes)
{
    struct view rest = buffer_view(&reader->received);
    rest = (struct view){rest.data + reader->taken_bytes, rest.length - reader->taken_bytes};
    while (!reader->has_ended && reader->length != BODY_INVALID) {
        size_t bytes = min_u64(min_u64(reader->left_bytes, rest.length), end_bytes - body->length);
        buffer_append(body, rest.data, bytes);
        rest = (struct view){rest.data + bytes, rest.length - bytes};
        reader->left_bytes -= bytes;
        if (reader->left_bytes > 0 || reader->length >= 0) {
            reader->has_ended = reader->left_bytes == 0;
            break;
        }
        struct view line = take_line(&rest);
        if (line.data != NULL ? !read_framing(reader, line) : rest.length > LINE_MAX_BYTES) {
            reader->length = BODY_INVALID;
        } else if (line.data == NULL) {
            break;
        }
    }
    reader->taken_bytes = reader->received.length - rest.length;
}

static enum body_result receive(struct body_reader *reader, int wait_ms)
{
    static const char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct buffer *received = &reader->received;
    if (reader->owes_continue &&
        send(reader->fd, go_on, strlen(go_on), MSG_NOSIGNAL) != (ssize_t)strlen(go_on)) {
        return BODY_BROKEN;
    }
    reader->owes_continue = false;
    if (reader->fd >= 0 && poll(&(struct pollfd){reader->fd, POLLIN}, 1, wait_ms) <= 0) {
        return BODY_IDLE;
    }
    received->length -= reader->taken_bytes;
    if (received->length > 0) {
        memmove(received->data, received->data + reader->taken_bytes, received->length);
    }
    reader->taken_bytes = 0;
    ssize_t count = read(reader->fd, buffer_extend(received, RECEIVE_BYTES), RECEIVE_BYTES);
    received->length -= RECEIVE_BYTES - (size_t)max_i64(count, 0);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) {
        return BODY_IDLE;
    }
    return count > 0 ? BODY_MORE : BODY_BROKEN;
}

/* Bytes of the framing alone count as idle, so they keep no request alive. */
enum body_result body_read(struct body_reader *reader, struct buffer *body, size_t max_bytes,
                           int wait_ms)
{
    size_t before = body->length;
    decode(reader, body, before + max_bytes);
    if (body->length == before && !reader->has_ended && reader->length != BODY_INVALID) {
        enum body_result result = receive(reader, wait_ms);
        if (result != BODY_MORE) {
            return result;
        }
        decode(reader, body, before + max_bytes);
    }
    if (reader->has_ended) {
        return BODY_END;
    }
    if (body->length > before) {
        return BODY_MORE;
    }
    return reader->length == BODY_INVALID ? BODY_BROKEN : BODY_IDLE;
}

void body_reader_free(struct body_reader *reader)
{
    if (reader->fd >= 0) {
        close(reader->fd);
    }
    buffer_free(&reader->received);
    reader->fd = -1;
    reader->taken_bytes = 0;
}
