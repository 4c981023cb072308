/* An SSL object on a BIO of its own, which sends with MSG_NOSIGNAL. */
#include "security/tls_stream.h"

#include <arpa/inet.h>
#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/memory.h"
#include "security/subject.h"
#include "security/tls_setup.h"

struct tls_stream {
    struct tls_context *context;
    struct tls_setup *setup; /* null before the first use */
    SSL *ssl;
    BIO_METHOD *method;
    int fd;
    int socket_error; /* of the last system call; 0: none, or the end of the stream */
    bool has_ended;
    bool wants_to_write;
    bool is_drained; /* the last read used up what OpenSSL holds */
    bool is_established;
    char *host;
    const char *failure; /* static text; once set, every call fails */
};

static int transferred(BIO *bio, ssize_t result, int direction)
{
    struct tls_stream *stream = openssl.BIO_get_data(bio);
    stream->socket_error = result < 0 ? errno : 0;
    stream->has_ended |= result == 0;
    openssl.BIO_clear_flags(bio, BIO_FLAGS_RWS | BIO_FLAGS_SHOULD_RETRY);
    if (stream->socket_error == EAGAIN || stream->socket_error == EINTR) {
        openssl.BIO_set_flags(bio, direction | BIO_FLAGS_SHOULD_RETRY);
    }
    return (int)result;
}

static int socket_read(BIO *bio, char *bytes, int length)
{
    const struct tls_stream *stream = openssl.BIO_get_data(bio);
    return transferred(bio, recv(stream->fd, bytes, (size_t)length, 0), BIO_FLAGS_READ);
}

static int socket_write(BIO *bio, const char *bytes, int length)
{
    const struct tls_stream *stream = openssl.BIO_get_data(bio);
    return transferred(bio, send(stream->fd, bytes, (size_t)length, MSG_NOSIGNAL), BIO_FLAGS_WRITE);
}

static long socket_control(BIO *bio, int command, long number, void *pointer)
{
    const struct tls_stream *stream = openssl.BIO_get_data(bio);
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH || (command == BIO_CTRL_EOF && stream->has_ended);
}

static BIO *new_bio(struct tls_stream *stream)
{
    stream->method = openssl.BIO_meth_new(BIO_TYPE_SOURCE_SINK, "socket without SIGPIPE");
    if (stream->method == NULL) {
        return NULL;
    }
    openssl.BIO_meth_set_read(stream->method, socket_read);
    openssl.BIO_meth_set_write(stream->method, socket_write);
    openssl.BIO_meth_set_ctrl(stream->method, socket_control);
    return openssl.BIO_new(stream->method);
}

struct tls_stream *tls_stream_new(struct tls_context *context, int fd, const char *host)
{
    assert(fd >= 0 && (host == NULL || !tls_context_is_server(context)));
    struct tls_stream *stream = memory_new_zero(1, sizeof *stream);
    stream->context = context;
    stream->fd = fd;
    stream->is_drained = true;
    stream->host = host != NULL ? memory_copy_text(host) : NULL;
    return stream;
}

void tls_stream_free(struct tls_stream *stream)
{
    if (stream != NULL) {
        openssl.SSL_free(stream->ssl);
        tls_setup_unref(stream->setup);
        openssl.BIO_meth_free(stream->method);
        free(stream->host);
        free(stream);
    }
}

/* An address is no valid server name for SNI, and a Java server ends the handshake at any other
 * invalid one, such as a container's name with an underscore. */
static bool is_server_name(const char *host)
{
    struct in_addr address;
    char previous = '.';
    for (const char *at = host; *at != '\0'; previous = *at++) {
        bool is_valid = isalnum((uint8_t)*at) || (*at == '-' && previous != '.') ||
                        (*at == '.' && isalnum((uint8_t)previous));
        if (!is_valid) {
            return false;
        }
    }
    return isalnum((uint8_t)previous) && inet_pton(AF_INET, host, &address) != 1;
}

static bool name_host(struct tls_stream *stream)
{
    assert(stream->host != NULL && !tls_context_is_server(stream->context));
    if (is_server_name(stream->host)) {
        openssl.SSL_ctrl(stream->ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                         stream->host);
    }
    return !tls_context_verifies_host(stream->context) ||
           (stream->host[0] != '\0' && openssl.SSL_set_ex_data(stream->ssl, 0, stream->host) == 1);
}

static void start(struct tls_stream *stream)
{
    assert(stream->ssl == NULL);
    stream->setup = tls_context_setup(stream->context);
    stream->ssl = openssl.SSL_new(stream->setup->ssl);
    BIO *bio = stream->ssl != NULL ? new_bio(stream) : NULL;
    if (bio == NULL) {
        stream->failure = "out of memory";
        return;
    }
    openssl.BIO_set_data(bio, stream);
    openssl.BIO_set_init(bio, 1);
    openssl.SSL_set_bio(stream->ssl, bio, bio);
    if (tls_context_is_server(stream->context)) {
        openssl.SSL_set_accept_state(stream->ssl);
        return;
    }
    openssl.SSL_set_connect_state(stream->ssl);
    if (stream->host != NULL && !name_host(stream)) {
        stream->failure = "the host name is invalid";
    }
}

/* False, with errno set, if the stream has failed. */
static bool begin_call(struct tls_stream *stream)
{
    if (stream->ssl == NULL && stream->failure == NULL) {
        start(stream);
    }
    openssl.ERR_clear_error();
    errno = EPROTO;
    return stream->failure == NULL;
}

static const char *reason_of_failure(const struct tls_stream *stream)
{
    int code = ERR_GET_REASON(openssl.ERR_peek_error());
    const char *reason = openssl_reason();
    if (code == SSL_R_CERTIFICATE_VERIFY_FAILED) {
        return openssl.X509_verify_cert_error_string(openssl.SSL_get_verify_result(stream->ssl));
    }
    bool is_plain = code == SSL_R_WRONG_VERSION_NUMBER || code == SSL_R_HTTP_REQUEST ||
                    code == SSL_R_PACKET_LENGTH_TOO_LONG || code == SSL_R_UNKNOWN_PROTOCOL;
    return is_plain && !stream->is_established
               ? "the other side does not speak TLS; check security.protocol"
               : reason;
}

/* 0 at the end of the stream; else -1 with errno set. */
static int end_failed_call(struct tls_stream *stream, int result)
{
    assert(result != 1 && stream->failure == NULL);
    int error = openssl.SSL_get_error(stream->ssl, result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
        stream->wants_to_write = error == SSL_ERROR_WANT_WRITE;
        errno = EAGAIN;
        return -1;
    }
    if (error == SSL_ERROR_ZERO_RETURN || error == SSL_ERROR_SYSCALL) {
        openssl.ERR_clear_error();
        errno = stream->socket_error;
        return error == SSL_ERROR_SYSCALL && stream->socket_error != 0 ? -1 : 0;
    }
    stream->failure = reason_of_failure(stream);
    assert(stream->failure != NULL);
    errno = EPROTO;
    return -1;
}

bool tls_stream_handshake(struct tls_stream *stream)
{
    if (!begin_call(stream)) {
        return false;
    }
    int result = openssl.SSL_do_handshake(stream->ssl);
    stream->is_established = result == 1;
    stream->is_drained = result != 1;
    if (result != 1 && end_failed_call(stream, result) == 0) {
        errno = ECONNRESET; /* as from a listener without TLS, or a node that stops */
    }
    return result == 1;
}

bool tls_stream_is_established(const struct tls_stream *stream)
{
    return stream->is_established;
}

ssize_t tls_stream_read(struct tls_stream *stream, void *bytes, size_t length)
{
    size_t got = 0;
    assert(length > 0);
    if (!begin_call(stream)) {
        return -1;
    }
    int result = openssl.SSL_read_ex(stream->ssl, bytes, length, &got);
    stream->is_established = stream->is_established || openssl.SSL_is_init_finished(stream->ssl);
    stream->is_drained = result != 1;
    return result == 1 ? (ssize_t)got : end_failed_call(stream, result);
}

ssize_t tls_stream_write(struct tls_stream *stream, const void *bytes, size_t length)
{
    size_t sent = 0;
    assert(length > 0);
    if (!begin_call(stream)) {
        return -1;
    }
    length = length < TLS_RECORD_BYTES ? length : TLS_RECORD_BYTES;
    int result = openssl.SSL_write_ex(stream->ssl, bytes, length, &sent);
    if (result != 1 && end_failed_call(stream, result) == 0) {
        errno = EPIPE;
    }
    return result == 1 ? (ssize_t)sent : -1;
}

bool tls_stream_wants_to_write(const struct tls_stream *stream)
{
    return stream->wants_to_write;
}

bool tls_stream_has_input(const struct tls_stream *stream)
{
    return !stream->is_drained && stream->failure == NULL &&
           openssl.SSL_has_pending(stream->ssl) == 1;
}

void tls_stream_end_writing(struct tls_stream *stream)
{
    if (stream->is_established && begin_call(stream)) {
        openssl.SSL_shutdown(stream->ssl);
        openssl.ERR_clear_error();
    }
}

const char *tls_stream_failure(const struct tls_stream *stream)
{
    return stream->failure != NULL ? stream->failure : "no error";
}

bool tls_stream_peer_subject(const struct tls_stream *stream, struct buffer *subject)
{
    assert(stream->is_established);
    X509 *certificate = openssl.SSL_get0_peer_certificate(stream->ssl);
    if (certificate != NULL) {
        subject_write(openssl.X509_get_subject_name(certificate), subject);
    }
    return certificate != NULL;
}
