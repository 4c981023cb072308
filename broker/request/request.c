/* A request's life: header and body decoded in place, handed to its handler, the answer encoded by
 * whoever holds it and written by its connection. What a client sends wrong ends in a closed
 * connection with a reason; nothing else here can fail. */
#include "broker/request/request.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/detail_counters.h"
#include "broker/net/shared_body.h"
#include "broker/request/accounting.h"
#include "broker/request/isolation.h"
#include "broker/request/request_header.h"
#include "broker/request/request_quota.h"
#include "io/clock.h"
#include "messages/header.h"
#include "protocol/api_table.h"

enum { FIRST_ARENA_BYTES = 2016 }; /* spares a small Produce request a second chunk */
enum {
    DECODED_FACTOR = 8,                    /* bytes of structs for each byte of the frame */
    DECODED_EXTRA = 64 * 1024,
    DECODED_MOST = 16 * 1024 * 1024,       /* so that a frame of tiny elements stays small */
    COPY_BELOW_BYTES = 16 * 1024,          /* smaller answers are copied into the output */
    WAITING_BYTES_PER_ELEMENT = 256,       /* a handler takes up to 8 times that */
    ELEMENTS_PER_PARTITION = 8,            /* with its topic and its replicas */
    OWN_BYTES = 4,                         /* of a shared body: the place of the throttle time */
};

static struct request *new_request(struct shard *home, struct block *frame, size_t length)
{
    assert(length <= frame->capacity);
    struct request *request = memory_new_zero(1, sizeof *request);
    request->home = home;
    request->frame = frame;
    request->frame_length = length;
    request->started_ns = clock_monotonic_ns();
    size_t limit = length * DECODED_FACTOR + DECODED_EXTRA;
    arena_init(&request->arena, limit < DECODED_MOST ? limit : DECODED_MOST);
    arena_reserve(&request->arena, FIRST_ARENA_BYTES);
    return request;
}

struct request *request_new(struct connection *connection, struct block *frame, size_t length)
{
    assert(connection != NULL && !connection->closed);
    struct request *request = new_request(connection->shard, frame, length);
    request->connection = connection;
    assert(length >= 8);
    request->api_key = (int16_t)load_be16(frame->bytes); /* what it has to wait for hangs on it */
    return request;
}

void *request_take(struct request *request, size_t count, size_t size)
{
    return arena_require(&request->arena, count, size);
}

void *request_elements(struct request *request, size_t count, const void *defaults, size_t size)
{
    void *taken = message_elements(&request->arena, count, defaults, size);
    assert(taken != NULL || count == 0);
    return taken;
}

const struct client_origin *request_origin(const struct request *request,
                                           struct client_origin *origin)
{
    const struct principal *principal = &request->sender.principal;
    bool is_own = request->connection != NULL ? request->connection->is_service
                                              : principal->address.length == 0;
    *origin = (struct client_origin){principal->user, principal->address, request->client_id};
    return is_own ? NULL : origin;
}

bool request_admits(const struct request *request, struct shard *here, enum client_memory_kind kind,
                    size_t bytes, enum growth growth)
{
    struct client_origin origin;
    if (request == NULL || request_origin(request, &origin) == NULL) {
        return true;
    }
    const struct client_demand demand = {kind, bytes, growth == GROWTH_BRIEF ? NULL : &origin,
                                         .is_member = growth == GROWTH_MEMBER};
    return client_memory_admit(here, &demand);
}

void request_refuse(struct request *request, const char *what)
{
    char reason[200];
    snprintf(reason, sizeof reason, "%s (API key %d, version %d, client id \"%.*s\")", what,
             request->api_key, request->api_version, VIEW_PRINT(request->client_id));
    struct connection *connection = request->connection;
    if (connection == NULL) {
        request_finish_silently(request, request->home, false);
        return;
    }
    request->silent = true;
    request->answered = true;
    connection_close(connection, reason);
    connection_answered(connection);
}

/* ApiVersions in a version that is not known gets an answer in version 0 (KIP-511); for that only
 * the header up to the client id may be read, which is alike in both header versions. */
bool request_is_future_api_versions(const struct request *request)
{
    return request->api_key == API_API_VERSIONS &&
           (request->api_version > request->api->last_version || request->api_version < 0);
}

bool request_decode_header(struct request *request, struct view *input)
{
    request->api_key = (int16_t)load_be16(input->data);
    request->api_version = (int16_t)load_be16(input->data + 2);
    request->correlation_id = (int32_t)load_be32(input->data + 4);
    request->api = api_find(request->api_key);
    bool plain = request->api == NULL || request_is_future_api_versions(request);
    int16_t version = plain ? 1 : api_request_header_version(request->api, request->api_version);
    return request_header_read(version, input, &request->arena, &request->client_id) == STATUS_OK;
}

enum status request_decode_message(struct request *request, struct view body)
{
    const struct message_type *type = request->api->request;
    void *message = request_take(request, 1, type->body->size_bytes);
    /* Bytes behind the message are passed over, as the stock broker does: librdkafka 2.16 leaves
     * three behind a Metadata request for all topics. */
    struct view rest = body;
    enum status status =
        message_decode(type, request->api_version, &rest, &request->arena, message);
    if (status == STATUS_OK) {
        request->body = body;
        request->message = message;
    }
    /* What handlers take from here on is a small multiple of what was decoded. */
    request->arena.limit_bytes = SIZE_MAX / 2;
    return status;
}

bool request_fits_memory(const struct request *request)
{
    const struct shard *shard = request->home;
    size_t limit = client_memory_limit(shard, CLIENT_WAITING) / WAITING_BYTES_PER_ELEMENT;
    if (request->body.length <= limit || request->connection->peer != NULL) {
        return true; /* an element takes a byte at least */
    }
    size_t count = message_count_elements(request->api->request, request->message);
    uint32_t cursor = 0;
    for (const struct topic_image *topic;
         count > limit && (topic = topic_index_next(&shard->metadata->topics_by_id, &cursor));) {
        limit += ELEMENTS_PER_PARTITION * (size_t)topic->partition_count;
    }
    return count <= limit;
}

void request_start(struct request *request)
{
    request->home->broker->dispatcher->dispatch(request);
}

bool request_run_inside(struct shard *shard, const struct inside_request *inside)
{
    return shard->broker->dispatcher->dispatch_inside(shard, inside);
}

static void copy_sender(struct request *request, const struct request_sender *sender)
{
    struct principal *principal = &request->sender.principal;
    if (sender == NULL) {
        *principal = (struct principal){.user = VIEW_LITERAL("ANONYMOUS"), .address = VIEW_EMPTY};
        request->sender.policy = ACL_POLICY_UNRESTRICTED;
        return;
    }
    request->sender = *sender;
    *principal = principal_copy(&request->arena, &sender->principal);
}

struct request *request_new_inside(struct shard *shard, const struct api *api,
                                   const struct inside_request *inside)
{
    size_t length = inside->body.length + inside->client_id.length;
    struct block *frame = block_new(length);
    struct request *request = new_request(shard, frame, length);
    memcpy(frame->bytes, inside->body.data, inside->body.length);
    if (inside->client_id.data != NULL) {
        memcpy(frame->bytes + inside->body.length, inside->client_id.data,
               inside->client_id.length);
        request->client_id =
            (struct view){frame->bytes + inside->body.length, inside->client_id.length};
    }
    request->api = api;
    request->api_key = inside->api_key;
    request->api_version = inside->api_version;
    request->came_home = inside->came_home;
    request->asker = inside->asker;
    struct view body = {frame->bytes, inside->body.length};
    if (request_decode_message(request, body) != STATUS_OK) {
        request_free(request);
        return NULL;
    }
    copy_sender(request, inside->sender);
    return request;
}

static bool append_message(struct request *request, const struct message_type *type,
                           int16_t version, const void *message, struct message_output *output)
{
    enum status status = message_encode(type, version, message, output);
    if (status != STATUS_OK) {
        log_error("api", "Cannot encode the response to %s version %d: %s. Closing the connection.",
                  request->api->name, version, status_text(status));
    }
    return status == STATUS_OK;
}

/* False: no frame can be so large. */
static bool set_size(struct request *request, const struct message_output *output)
{
    struct buffer *answer = &request->answer;
    size_t total = answer->length - 4;
    for (size_t i = 0; i < output->gap_count; i++) {
        total += output->gaps[i].length;
    }
    if (total > INT32_MAX) {
        log_error("api", "The response to %s would have %zu bytes, more than the protocol allows. "
                  "The client must request less at a time.", request->api->name, total);
        return false;
    }
    store_be32(answer->data, (uint32_t)total);
    return true;
}

void request_encode(struct request *request, const void *response)
{
    /* What is not known is answered in version 0. */
    int16_t version = request_is_future_api_versions(request) ? 0 : request->api_version;
    struct buffer *answer = &request->answer;
    struct message_output output = {.buffer = answer, .error_codes = &request->error_codes};
    struct response_header header = {.correlation_id = request->correlation_id};
    if (request->quota != NULL) {
        request_quota_note_response(request, response);
    }
    answer->length = 0;
    request->error_codes.length = 0;
    memory_free(request->gaps);
    buffer_append_be32(answer, 0);
    bool is_written = append_message(request, &response_header_type,
                                     api_response_header_version(request->api, version), &header,
                                     &output);
    request->answer_body = answer->length;
    if (!is_written ||
        !append_message(request, request->api->response, version, response, &output) ||
        !set_size(request, &output)) {
        /* This client has to do without, the others need not. */
        request->silent = true;
        request->close_after = true;
    }
    request->gaps = output.gaps;
    request->gap_count = output.gap_count;
    assert(request->gap_count == 0 || request->fill_gap != NULL);
}

static void arrive_home(struct shard *shard, struct mail *mail)
{
    struct request *request = request_of_mail(mail);
    struct connection *connection = request->connection;
    assert(shard == request->home);
    (void)shard;
    if (connection != NULL && isolation_takes(request)) {
        return;
    }
    request->answered = true;
    if (connection == NULL) {
        request->came_home(request);
        return;
    }
    if (request->phase_ends_ns[REQUEST_QUEUED] != 0) {
        request->phase_ends_ns[REQUEST_WAITING] = clock_monotonic_ns();
    }
    if (request->audit != NULL) {
        request->audit(request);
    }
    if (request->quota != NULL) {
        request_quota_settle(request);
    }
    if (request->silent && request->close_after) {
        /* The request is gone then, with the others. */
        connection_close(connection, "a request failed, and no response can report the error");
    }
    connection_answered(connection);
}

void request_go_home(struct request *request, struct shard *here)
{
    assert(!request->answered);
    if (here == request->home) {
        arrive_home(here, &request->mail);
    } else {
        request_send(request, request->home, arrive_home);
    }
}

void request_answer(struct request *request, struct shard *here, const void *response)
{
    request_encode(request, response);
    request_go_home(request, here);
}

struct view request_answer_body(const struct request *request)
{
    const struct buffer *answer = &request->answer;
    assert(request->gap_count == 0 && request->shared == NULL);
    assert(request->answer_body <= answer->length);
    return request->silent ? VIEW_EMPTY
                           : view_slice(buffer_view(answer), request->answer_body,
                                        answer->length - request->answer_body);
}

static void copy_body(struct request *request, struct view body)
{
    struct response_header header = {.correlation_id = request->correlation_id};
    struct message_output output = {.buffer = &request->answer};
    int16_t version = api_response_header_version(request->api, request->api_version);
    request->answer.length = 0;
    buffer_append_be32(&request->answer, 0);
    bool is_written = append_message(request, &response_header_type, version, &header, &output);
    assert(is_written);
    (void)is_written;
    request->answer_body = request->answer.length;
    buffer_append(&request->answer, body.data, body.length);
    bool fits = set_size(request, &output);
    assert(fits); /* it came in a frame */
    (void)fits;
}

void request_answer_as_is(struct request *request, struct view body)
{
    copy_body(request, body);
    accounting_find_errors(request, body);
    request_go_home(request, request->home);
}

void request_answer_shared(struct request *request, struct shared_body *body)
{
    buffer_free(&request->answer);
    copy_body(request, (struct view){body->bytes.data, OWN_BYTES});
    store_be32(request->answer.data, (uint32_t)(request->answer_body - 4 + body->bytes.length));
    request->error_codes.length = 0;
    if (body->error_codes.length > 0) {
        buffer_append(&request->error_codes, body->error_codes.data, body->error_codes.length);
    }
    request->shared = shared_body_ref(body);
    request_go_home(request, request->home);
}

void request_finish_silently(struct request *request, struct shard *here, bool close_connection)
{
    request->silent = true;
    request->close_after = close_connection;
    request_go_home(request, here);
}

void request_send(struct request *request, struct shard *to,
                  void (*run)(struct shard *shard, struct mail *mail))
{
    assert(to != NULL && run != NULL);
    request->mail.run = run;
    shard_post_batched(to, &request->mail);
}

static void free_bytes(const void *data, size_t length, void *argument)
{
    (void)data;
    (void)length;
    memory_free(argument);
}

/* evbuffer_add sizes a new chain by the one before it, and a file range counts there with its
 * position in the file: behind one, bytes go in as a piece of their own. */
static void add_piece(struct evbuffer *out, const uint8_t *bytes, size_t length)
{
    if (length > 0) {
        uint8_t *copy = memory_new(length);
        memcpy(copy, bytes, length);
        evbuffer_add_reference(out, copy, length, free_bytes, copy);
    }
}

static void write_spliced(struct request *request, struct evbuffer *out)
{
    const struct buffer *answer = &request->answer;
    size_t from = 0;
    for (size_t i = 0; i < request->gap_count; i++) {
        size_t to = request->gaps[i].position;
        assert(to >= from && to <= answer->length);
        add_piece(out, answer->data + from, to - from);
        request->fill_gap(request, i, out);
        from = to;
    }
    add_piece(out, answer->data + from, answer->length - from);
}

void request_write_answer(struct request *request, struct evbuffer *out)
{
    assert(request->answered);
    if (request->silent) {
        return;
    }
    assert(request->answer.length >= 4);
    struct buffer *answer = &request->answer;
    struct connection *connection = request->connection;
    size_t bytes = answer->length + request->gap_count * RESPONSE_GAP_BYTES;
    response_budget_charge(connection, request->api_key, bytes, bytes >= RESPONSE_LARGE_BYTES);
    connection->spliced &= evbuffer_get_length(out) > 0;
    if (request->gap_count > 0) {
        connection->spliced = true;
        write_spliced(request, out);
    } else if (request->shared != NULL) {
        /* A token charge: the connection holds a large response, which is counted elsewhere. */
        response_budget_charge(connection, request->api_key, RESPONSE_HELD_BYTES, true);
        connection->spliced = true;
        add_piece(out, answer->data, answer->length);
        shared_body_send(request->shared, OWN_BYTES, out);
    } else if (answer->length < COPY_BELOW_BYTES && !connection->spliced) {
        evbuffer_add(out, answer->data, answer->length);
    } else {
        evbuffer_add_reference(out, answer->data, answer->length, free_bytes, answer->data);
        *answer = (struct buffer){0};
    }
}

void request_free(struct request *request)
{
    if (request->release != NULL) {
        request->release(request);
    }
    shared_body_unref(request->shared);
    memory_free(request->gaps);
    buffer_free(&request->answer);
    buffer_free(&request->error_codes);
    arena_free(&request->arena);
    block_unref(request->frame);
    block_unref(request->groups);
    memory_free(request);
}
