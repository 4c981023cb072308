/* The load of bench/mqtt: MQTT 3.1.1 clients on one thread. Prints messages a second.
 *
 *   mqtt_load PORT PUBLISHERS IN_FLIGHT SUBSCRIBERS SUBSCRIBER_QOS SECONDS
 *
 * Publishers use QoS 1. With subscribers, deliveries are counted, and a message stays in flight
 * until they have it on average. The first second is not counted. */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

enum { PAYLOAD_BYTES = 100, PACKET_BYTES = 2 + 7 + 2 + PAYLOAD_BYTES, BUFFER_BYTES = 1 << 16 };
enum { MAX_CLIENTS = 10000, MAX_IN_FLIGHT = BUFFER_BYTES / PACKET_BYTES, EVENTS = 256 };

static struct client {
    int fd;
    long sent;
    long acknowledged;
    size_t kept;
    uint8_t partial[PACKET_BYTES];
} clients[MAX_CLIENTS];

static void require(int holds, const char *what)
{
    if (!holds) {
        fprintf(stderr, "mqtt_load: %s failed\n", what);
        exit(1);
    }
}

static double now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void put(int fd, const void *bytes, size_t length)
{
    require(length == 0 || write(fd, bytes, length) == (ssize_t)length, "a write");
}

/* A negative QoS makes no subscription. */
static int open_client(int port, int qos)
{
    const uint8_t hello[] = {0x10, 12, 0, 4, 'M', 'Q', 'T', 'T', 4, 2, 0, 0, 0, 0};
    const uint8_t subscribe[] = {0x82, 8, 0, 1, 0, 3, 't', '/', '#', (uint8_t)qos};
    const struct sockaddr_in to = {AF_INET, htons((uint16_t)port), {htonl(INADDR_LOOPBACK)}};
    uint8_t reply[5];
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    require(connect(fd, (const struct sockaddr *)&to, sizeof to) == 0, "connect");
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    put(fd, hello, sizeof hello);
    require(recv(fd, reply, 4, MSG_WAITALL) == 4 && reply[3] == 0, "CONNECT");
    if (qos >= 0) {
        put(fd, subscribe, sizeof subscribe);
        require(recv(fd, reply, 5, MSG_WAITALL) == 5 && reply[4] == qos, "SUBSCRIBE");
    }
    return fd;
}

static void publish_up_to(struct client *client, long count)
{
    static uint8_t out[BUFFER_BYTES];
    long index = client - clients;
    size_t length = 0;
    for (; client->sent < count; length += PACKET_BYTES) {
        long id = client->sent++ % UINT16_MAX + 1;
        const uint8_t head[] = {0x32,
                                PACKET_BYTES - 2,
                                0,
                                5,
                                't',
                                '/',
                                'a' + index / 676,
                                'a' + index / 26 % 26,
                                'a' + index % 26,
                                id >> 8,
                                id & 255};
        memcpy(out + length, head, sizeof head);
    }
    put(client->fd, out, length);
}

/* Returns the number of packets. */
static long receive(struct client *client)
{
    static uint8_t in[BUFFER_BYTES];
    static uint8_t out[BUFFER_BYTES];
    memcpy(in, client->partial, client->kept);
    ssize_t got = read(client->fd, in + client->kept, sizeof in - client->kept);
    require(got > 0, "a read");
    size_t end = client->kept + (size_t)got;
    size_t at = 0;
    size_t length = 0;
    long count = 0;
    for (; at + 2 <= end && at + 2 + in[at + 1] <= end; at += 2U + in[at + 1], count++) {
        if (in[at] == 0x32) {
            memcpy(out + length, (uint8_t[]){0x40, 2, in[at + 9], in[at + 10]}, 4);
            length += 4;
        }
        client->acknowledged += in[at] == 0x40;
    }
    client->kept = end - at;
    require(client->kept <= sizeof client->partial, "framing");
    memcpy(client->partial, in + at, client->kept);
    put(client->fd, out, length);
    return count;
}

static int number(const char *text)
{
    char *end = NULL;
    long value = strtol(text, &end, 10);
    require(end != text && *end == '\0', "reading a number");
    return (int)value;
}

int main(int argc, char **argv)
{
    require(argc == 7, "reading the arguments");
    int publishers = number(argv[2]);
    int in_flight = number(argv[3]);
    int subscribers = number(argv[4]);
    int seconds = number(argv[6]);
    int poller = epoll_create1(0);
    require(publishers > 0 && publishers + subscribers <= MAX_CLIENTS && in_flight <= MAX_IN_FLIGHT,
            "checking the limits");
    for (int i = 0; i < publishers + subscribers; i++) {
        clients[i].fd = open_client(number(argv[1]), i < publishers ? -1 : number(argv[5]));
        epoll_ctl(poller, EPOLL_CTL_ADD, clients[i].fd, &(struct epoll_event){EPOLLIN, {.fd = i}});
    }
    long total = 0;
    long warm_up = 0;
    double start_s = now_s() + 1;
    while (now_s() < start_s + seconds) {
        struct epoll_event events[EVENTS];
        for (int i = 0; i < publishers; i++) {
            long done =
                subscribers > 0 ? total / subscribers / publishers : clients[i].acknowledged;
            publish_up_to(&clients[i], done + in_flight);
        }
        int count = epoll_wait(poller, events, EVENTS, 10000);
        require(count > 0, "waiting for the broker");
        for (int i = 0; i < count; i++) {
            long packets = receive(&clients[events[i].data.fd]);
            total += subscribers == 0 || events[i].data.fd >= publishers ? packets : 0;
        }
        warm_up = now_s() < start_s ? total : warm_up;
    }
    printf("%.0f\n", (double)(total - warm_up) / (now_s() - start_s));
    return 0;
}
