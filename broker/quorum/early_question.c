/* One connection for each question, with the system's own timeouts. Whatever goes wrong, there is
 * no answer. */
#include "broker/quorum/early_question.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/bytes.h"
#include "broker/peer/frames.h"
#include "broker/peer/node_login.h"
#include "broker/security/node_security.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/resolver.h"
#include "messages/api_keys.h"
#include "messages/describe_cluster.h"
#include "security/tls_stream.h"

enum {
    ANSWER_MOST_BYTES = 1024 * 1024,
    ANSWER_HEADER_BYTES = 5, /* correlation id, no tags */
    WAIT_S = 2,
    ENDPOINT_CONTROLLERS = 2
};

static int open_to(const union ip_address *address)
{
    struct timeval wait = {.tv_sec = WAIT_S};
    assert(address != NULL);
    int fd = socket(address->any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -1;
    }
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait);
    if (connect(fd, &address->any, sizeof *address) != 0) {
        int error = errno == EINPROGRESS ? ETIMEDOUT : errno;
        close(fd);
        errno = error;
        return -1;
    }
    return fd;
}

/* `address` is null if the host has none. */
static void note_failure(const struct early_target *target, const union ip_address *address,
                         const char *why)
{
    char number[NI_MAXHOST] = "";
    char text[2 * NI_MAXHOST];
    if (target->failures == NULL) {
        return;
    }
    if (address != NULL) {
        getnameinfo(&address->any, sizeof *address, number, sizeof number, NULL, 0, NI_NUMERICHOST);
    }
    bool is_name = address != NULL && !view_is(target->host, number);
    snprintf(text, sizeof text, "%s%.*s:%u%s%.64s: %s", target->failures->length > 0 ? "; " : "",
             VIEW_PRINT(target->host), target->port, is_name ? " at " : "", is_name ? number : "",
             why);
    buffer_append_text(target->failures, text);
}

static struct ip_addresses resolve(const struct early_target *target)
{
    char *host = view_copy_text(target->host);
    uint64_t start_ms = clock_monotonic_ms();
    struct resolution found;
    uint32_t wait_ms;
    while ((wait_ms = resolver_poll(host, target->port, start_ms, &found)) > 0) {
        poll(NULL, 0, (int)wait_ms);
    }
    if (found.addresses.count == 0) {
        note_failure(target, NULL, found.error);
    }
    free(host);
    return found.addresses;
}

struct channel {
    int fd;
    struct tls_stream *tls; /* null: plain */
};

static bool send_all(const struct channel *channel, struct view bytes)
{
    ssize_t sent = 1;
    for (size_t at = 0; at < bytes.length && sent > 0; at += (size_t)sent) {
        sent = channel->tls != NULL
                   ? tls_stream_write(channel->tls, bytes.data + at, bytes.length - at)
                   : send(channel->fd, bytes.data + at, bytes.length - at, MSG_NOSIGNAL);
    }
    return sent > 0;
}

static bool send_question(const struct channel *channel, const struct early_question *question)
{
    struct buffer frame = {0};
    if (question->frame.data != NULL) {
        buffer_append_be32(&frame, 0);
        buffer_append(&frame, question->frame.data, question->frame.length);
    } else {
        peer_frame_begin(&frame, question->api_key, question->version, 0);
        message_encode_valid(question->type, question->version, question->request, &frame);
    }
    store_be32(frame.data, (uint32_t)(frame.length - 4));
    bool is_sent = send_all(channel, buffer_view(&frame));
    buffer_free(&frame);
    return is_sent;
}

static bool receive(const struct channel *channel, uint8_t *bytes, size_t length)
{
    ssize_t got = 1;
    for (size_t at = 0; at < length && got > 0; at += (size_t)got) {
        got = channel->tls != NULL ? tls_stream_read(channel->tls, bytes + at, length - at)
                                   : recv(channel->fd, bytes + at, length - at, MSG_WAITALL);
    }
    return got > 0;
}

static bool receive_answer(const struct channel *channel, struct buffer *body)
{
    uint8_t size[4];
    assert(body->length == 0);
    if (!receive(channel, size, sizeof size)) {
        return false;
    }
    uint32_t length = load_be32(size);
    return length > ANSWER_HEADER_BYTES && length <= ANSWER_MOST_BYTES &&
           receive(channel, buffer_extend(body, length), length);
}

static bool send_login(const struct channel *channel, const struct node_login *login)
{
    struct buffer frame = {0};
    peer_frame_begin(&frame, login->api_key, NODE_LOGIN_VERSION, 0);
    buffer_append(&frame, login->request.data, login->request.length);
    store_be32(frame.data, (uint32_t)(frame.length - 4));
    bool is_sent = send_all(channel, buffer_view(&frame));
    buffer_free(&frame);
    return is_sent;
}

static bool log_in(const struct channel *channel, const struct early_target *target)
{
    if (target->dial == NULL || target->dial->sasl == NULL) {
        return true;
    }
    char *host = view_copy_text(target->host);
    enum sasl_outcome outcome = SASL_CONTINUE;
    struct buffer response = {0};
    struct node_login login;
    node_login_begin(&login, target->dial, host);
    while (outcome == SASL_CONTINUE && send_login(channel, &login) &&
           receive_answer(channel, &response)) {
        outcome =
            node_login_step(&login, view_slice(buffer_view(&response), 4, response.length - 4));
        response.length = 0;
    }
    if (outcome == SASL_FAILED) {
        problem_note(PROBLEM_LINK_REJECTED, ABOUT(.subject = target->host),
                     "No connection to %s:%u: SASL failed: %s.", host, target->port,
                     login.exchange->failure.text);
    }
    node_login_end(&login);
    buffer_free(&response);
    free(host);
    return outcome == SASL_DONE;
}

bool early_question_connects(const struct early_target *target)
{
    const struct ip_addresses addresses = resolve(target);
    int fd = -1;
    for (int i = 0; i < addresses.count && fd < 0; i++) {
        fd = open_to(&addresses.list[i]);
    }
    return fd >= 0 && close(fd) == 0;
}

/* Null with a response; else why there is none. */
static const char *ask_at(const union ip_address *address, const struct early_question *question,
                          const struct early_target *target, struct buffer *answer)
{
    struct channel channel = {open_to(address), NULL};
    if (channel.fd < 0) {
        return strerror(errno);
    }
    if (target->dial != NULL && target->dial->tls != NULL) {
        char *host = target->is_this_node ? NULL : view_copy_text(target->host);
        channel.tls = tls_stream_new(target->dial->tls, channel.fd, host);
        free(host);
    }
    bool is_answered = (channel.tls == NULL || tls_stream_handshake(channel.tls)) &&
                       log_in(&channel, target) && send_question(&channel, question) &&
                       receive_answer(&channel, answer);
    if (!is_answered && channel.tls != NULL && errno == EPROTO) {
        problem_note(PROBLEM_LINK_REJECTED, ABOUT(.subject = target->host),
                     "No connection to %.*s:%u: TLS failed: %s.", VIEW_PRINT(target->host),
                     target->port, tls_stream_failure(channel.tls));
    }
    tls_stream_free(channel.tls);
    close(channel.fd);
    return is_answered ? NULL : "no response";
}

bool early_question_ask(const struct early_question *question, const struct early_target *target,
                        struct buffer *answer, struct view *body)
{
    assert(answer->length == 0);
    if (target->dial != NULL && target->dial->failure != NULL) {
        note_failure(target, NULL, target->dial->failure);
        return false;
    }
    const struct ip_addresses addresses = resolve(target);
    for (int i = 0; i < addresses.count; i++) {
        answer->length = 0;
        const char *why = ask_at(&addresses.list[i], question, target, answer);
        if (why == NULL) {
            *body = view_slice(buffer_view(answer), ANSWER_HEADER_BYTES,
                               answer->length - ANSWER_HEADER_BYTES);
            if (target->accepts == NULL || target->accepts(target->context, *body)) {
                return true;
            }
            why = "it does not know";
        }
        note_failure(target, &addresses.list[i], why);
    }
    return false;
}

bool early_question_cluster(const struct early_target *target, struct buffer *answer,
                            struct view *body)
{
    struct describe_cluster_request request = describe_cluster_request_default;
    request.endpoint_type = ENDPOINT_CONTROLLERS;
    const struct early_question question = {API_DESCRIBE_CLUSTER, EARLY_CLUSTER_VERSION,
                                            &describe_cluster_request_type, &request};
    return early_question_ask(&question, target, answer, body);
}
