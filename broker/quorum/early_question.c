/* One connection for each question, with the system's own timeouts. Whatever goes wrong, there is
 * no answer. */
#include "broker/quorum/early_question.h"

#include <assert.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/bytes.h"
#include "broker/peer/frames.h"
#include "messages/api_keys.h"
#include "messages/describe_cluster.h"

enum {
    ANSWER_MOST_BYTES = 1024 * 1024,
    ANSWER_HEADER_BYTES = 5, /* correlation id, no tags */
    WAIT_S = 2,
    ENDPOINT_CONTROLLERS = 2
};

static int open_to(const struct addrinfo *address)
{
    struct timeval wait = {.tv_sec = WAIT_S};
    assert(address != NULL);
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -1;
    }
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof wait);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof wait);
    if (connect(fd, address->ai_addr, address->ai_addrlen) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}

static int connect_to(struct view host, uint16_t port)
{
    char name[NI_MAXHOST];
    char service[8];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    snprintf(name, sizeof name, "%.*s", VIEW_PRINT(host));
    snprintf(service, sizeof service, "%u", port);
    if (getaddrinfo(name, service, &hints, &found) != 0) {
        return -1;
    }
    int fd = -1;
    for (const struct addrinfo *at = found; at != NULL && fd < 0; at = at->ai_next) {
        fd = open_to(at);
    }
    freeaddrinfo(found);
    return fd;
}

static bool send_question(int fd, const struct early_question *question)
{
    struct buffer frame = {0};
    peer_frame_begin(&frame, question->api_key, question->version, 0);
    enum status status =
        message_encode_to(question->type, question->version, question->request, &frame);
    assert(status == STATUS_OK);
    (void)status;
    store_be32(frame.data, (uint32_t)(frame.length - 4));
    bool is_sent = send(fd, frame.data, frame.length, MSG_NOSIGNAL) == (ssize_t)frame.length;
    buffer_free(&frame);
    return is_sent;
}

static bool receive(int fd, void *bytes, size_t length)
{
    return recv(fd, bytes, length, MSG_WAITALL) == (ssize_t)length;
}

static bool receive_answer(int fd, struct buffer *body)
{
    uint8_t size[4];
    assert(body->length == 0);
    if (!receive(fd, size, sizeof size)) {
        return false;
    }
    uint32_t length = load_be32(size);
    return length > ANSWER_HEADER_BYTES && length <= ANSWER_MOST_BYTES &&
           receive(fd, buffer_extend(body, length), length);
}

bool early_question_ask(const struct early_question *question, struct view host, uint16_t port,
                        struct buffer *answer, struct view *body)
{
    assert(answer->length == 0);
    int fd = connect_to(host, port);
    if (fd < 0) {
        return false;
    }
    bool is_answered = send_question(fd, question) && receive_answer(fd, answer);
    close(fd);
    if (is_answered) {
        *body = view_slice(buffer_view(answer), ANSWER_HEADER_BYTES,
                           answer->length - ANSWER_HEADER_BYTES);
    }
    return is_answered;
}

bool early_question_cluster(struct view host, uint16_t port, struct buffer *answer,
                            struct view *body)
{
    struct describe_cluster_request request = describe_cluster_request_default;
    request.endpoint_type = ENDPOINT_CONTROLLERS;
    const struct early_question question = {
        API_DESCRIBE_CLUSTER, EARLY_CLUSTER_VERSION, &describe_cluster_request_type, &request};
    return early_question_ask(&question, host, port, answer, body);
}
