/* delay_relay DELAY_US PORT..: relays each port of 127.0.0.2 to 127.0.0.1, and delays the bytes of
 * both directions. It prints a line when it listens, and ends with its standard input. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { MAX_PORTS = 16, CHUNKS = 64, CHUNK_BYTES = 256 * 1024, SECOND_NS = 1000 * 1000 * 1000 };

struct chunk {
    long due_ns;
    ssize_t length;
    char bytes[CHUNK_BYTES];
};

struct direction {
    int from;
    int to;
    struct chunk chunks[CHUNKS];
};

static long delay_ns;

static long now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * SECOND_NS + now.tv_nsec;
}

static void *copy(void *context)
{
    struct direction *way = context;
    size_t sent = 0;
    size_t received = 0;
    bool is_open = true;
    while (is_open || sent < received) {
        struct chunk *first = &way->chunks[sent % CHUNKS];
        const struct timespec wait = {.tv_nsec = first->due_ns - now_ns()};
        struct pollfd input = {is_open && received - sent < CHUNKS ? way->from : -1, POLLIN, 0};
        if (sent < received && wait.tv_nsec <= 0) {
            is_open &= send(way->to, first->bytes, (size_t)first->length, MSG_NOSIGNAL) > 0;
            sent++;
        } else if (ppoll(&input, 1, sent < received ? &wait : NULL, NULL) > 0) {
            struct chunk *last = &way->chunks[received % CHUNKS];
            last->length = read(way->from, last->bytes, CHUNK_BYTES);
            last->due_ns = now_ns() + delay_ns;
            is_open = last->length > 0;
            received += is_open ? 1 : 0;
        }
    }
    shutdown(way->to, SHUT_RDWR);
    close(way->from);
    close(way->to);
    free(way);
    return NULL;
}

static void start_copy(int from, int to)
{
    pthread_t thread;
    struct direction *way = calloc(1, sizeof *way);
    if (way == NULL) {
        abort();
    }
    way->from = dup(from);
    way->to = dup(to);
    setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (pthread_create(&thread, NULL, copy, way) != 0) {
        abort();
    }
    pthread_detach(thread);
}

static struct sockaddr_in address_of(in_addr_t host, const char *port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)strtol(port, NULL, 10)),
                                .sin_addr.s_addr = htonl(host)};
}

static void relay(int listener, const char *port)
{
    const struct sockaddr_in address = address_of(INADDR_LOOPBACK, port);
    int client = accept(listener, NULL, NULL);
    int server = socket(AF_INET, SOCK_STREAM, 0);
    if (client >= 0 && connect(server, (const struct sockaddr *)&address, sizeof address) == 0) {
        start_copy(client, server);
        start_copy(server, client);
    }
    close(client);
    close(server);
}

int main(int count, char **arguments)
{
    struct pollfd inputs[1 + MAX_PORTS] = {{STDIN_FILENO, POLLIN, 0}};
    if (count < 3 || count > 2 + MAX_PORTS) {
        fprintf(stderr, "usage: delay_relay DELAY_US PORT..\n");
        return 2;
    }
    delay_ns = strtol(arguments[1], NULL, 10) * 1000;
    for (int i = 1; i + 1 < count; i++) {
        const struct sockaddr_in address = address_of(INADDR_LOOPBACK + 1, arguments[i + 1]);
        inputs[i] = (struct pollfd){socket(AF_INET, SOCK_STREAM, 0), POLLIN, 0};
        if (bind(inputs[i].fd, (const struct sockaddr *)&address, sizeof address) != 0 ||
            listen(inputs[i].fd, SOMAXCONN) != 0) {
            perror("delay_relay");
            return 1;
        }
    }
    puts("listening");
    fflush(stdout);
    while (poll(inputs, (nfds_t)count - 1, -1) > 0 && inputs[0].revents == 0) {
        for (int i = 1; i + 1 < count; i++) {
            if (inputs[i].revents != 0) {
                relay(inputs[i].fd, arguments[i + 1]);
            }
        }
    }
    return 0;
}
