/* The load generator of bench/sustained: producers that repeat prebuilt Produce frames with
 * acks=all, and consumers that read along without decoding records.
 *
 * sustained_load TOPIC BATCH_FILE PRODUCERS BATCHES IN_FLIGHT CONSUMERS WARM_S SECONDS LATE PORT..
 *
 * There is one PORT for each partition: that of its leader on loopback. Each producer has a
 * connection to each leader, and goes round its partitions with up to BATCHES batches in a request.
 * Each consumer reads all partitions from offset 0, and if LATE is 1 only after the warm-up.
 * BATCH_FILE holds one record batch.
 *
 * It prints "begin" and "end" around the counted time, then a line of JSON. An error in a response,
 * a gap in the offsets, or a minute without a response ends it with status 1. */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { MAX_PARTITIONS = 256, MAX_IN_FLIGHT = 64, MAX_BATCH_BYTES = 1 << 20, STALL_S = 60 };
enum { PRODUCE = 0, PRODUCE_VERSION = 3, FETCH = 1, FETCH_VERSION = 4, FIRST_PORT_ARGUMENT = 10 };
enum { BATCH_HEADER_BYTES = 61, BATCH_PREFIX_BYTES = 12, LAST_OFFSET_DELTA_AT = 23 };

struct bytes {
    uint8_t *data;
    size_t length;
    size_t capacity;
    size_t position;
};

struct load {
    const char *topic;
    struct bytes batch;
    int batches, in_flight;
    _Atomic uint64_t sent_bytes, acked_bytes, consumed_bytes, requests, latency_us;
};

struct leader {
    struct load *load;
    int port, partition_count, frame_count, batches;
    int partitions[MAX_PARTITIONS];
    struct bytes frames[MAX_PARTITIONS];
    atomic_int producers;
};

static void require(bool holds, const char *what, int64_t number)
{
    if (!holds) {
        fprintf(stderr, "sustained_load: %s (%" PRId64 ")\n", what, number);
        _exit(1);
    }
}

static uint64_t clock_us(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static uint8_t *extend(struct bytes *bytes, size_t length)
{
    bytes->length += length;
    if (bytes->length >= bytes->capacity) {
        bytes->capacity = 2 * bytes->length + 1;
        uint8_t *grown = realloc(bytes->data, bytes->capacity);
        require(grown != NULL, "out of memory", errno);
        bytes->data = grown;
    }
    return bytes->data + bytes->length - length;
}

static void put(struct bytes *bytes, int64_t value, size_t width)
{
    uint8_t *at = extend(bytes, width);
    for (size_t i = 0; i < width; i++) {
        at[i] = (uint8_t)((uint64_t)value >> 8 * (width - 1 - i));
    }
}

static int64_t get(struct bytes *bytes, size_t width)
{
    uint64_t value = 0;
    require(bytes->position + width <= bytes->length, "short response", (int64_t)bytes->length);
    for (size_t i = 0; i < width; i++) {
        value = value << 8 | bytes->data[bytes->position++];
    }
    return width == 4 ? (int32_t)value : (int64_t)value;
}

static void begin_frame(struct bytes *frame, int key, int version)
{
    frame->length = 0;
    put(frame, 0, 4);
    put(frame, key, 2);
    put(frame, version, 2);
    put(frame, 0, 4 + 2); /* correlation id, empty client id */
}

static void put_topic(struct bytes *frame, const char *topic, int partitions)
{
    put(frame, 1, 4);
    put(frame, (int64_t)strlen(topic), 2);
    for (; *topic != '\0'; topic++) {
        put(frame, *topic, 1);
    }
    put(frame, partitions, 4);
}

static void end_frame(struct bytes *frame)
{
    uint32_t size = htonl((uint32_t)frame->length - 4);
    memcpy(frame->data, &size, sizeof size);
}

static int connect_to(int port)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct timeval timeout = {.tv_sec = STALL_S};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    require(connect(fd, (const struct sockaddr *)&address, sizeof address) == 0, "connect", port);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    return fd;
}

static void send_frame(int fd, const struct bytes *frame)
{
    ssize_t sent = send(fd, frame->data, frame->length, MSG_NOSIGNAL);
    require(sent == (ssize_t)frame->length, "send", errno);
}

/* Reads a response with one topic after `skipped` bytes. Returns its number of partitions. */
static int64_t receive(FILE *in, struct bytes *response, size_t skipped)
{
    uint32_t size = 0;
    require(fread(&size, sizeof size, 1, in) == 1, "no response", errno);
    response->length = 0;
    require(fread(extend(response, ntohl(size)), ntohl(size), 1, in) == 1, "no response", errno);
    response->position = 4 + skipped + 4;
    size_t name_bytes = (size_t)get(response, 2);
    response->position += name_bytes;
    return get(response, 4);
}

static void build_frames(struct leader *leader)
{
    const struct load *load = leader->load;
    int count = leader->partition_count;
    int next = 0;
    leader->batches = load->batches < count ? load->batches : count;
    do {
        struct bytes *frame = &leader->frames[leader->frame_count++];
        begin_frame(frame, PRODUCE, PRODUCE_VERSION);
        put(frame, -1, 2 + 2); /* no transactional id, acks=all */
        put(frame, (int64_t)STALL_S * 1000, 4);
        put_topic(frame, load->topic, leader->batches);
        for (int i = 0; i < leader->batches; i++, next = (next + 1) % count) {
            put(frame, leader->partitions[next], 4);
            put(frame, (int64_t)load->batch.length, 4);
            memcpy(extend(frame, load->batch.length), load->batch.data, load->batch.length);
        }
        end_frame(frame);
    } while (next != 0);
}

static void *produce(void *context)
{
    struct leader *leader = context;
    struct load *load = leader->load;
    struct bytes response = {0};
    uint64_t sent_us[MAX_IN_FLIGHT] = {0};
    uint64_t request_bytes = (uint64_t)leader->batches * load->batch.length;
    uint64_t first = (uint64_t)leader->producers++ * (uint64_t)load->in_flight;
    int fd = connect_to(leader->port);
    FILE *in = fdopen(fd, "r");
    require(in != NULL, "fdopen", errno);
    for (uint64_t sent = 0, acked = 0;; acked++) {
        for (; sent - acked < (uint64_t)load->in_flight; sent++) {
            sent_us[sent % MAX_IN_FLIGHT] = clock_us(CLOCK_MONOTONIC);
            send_frame(fd, &leader->frames[(first + sent) % (uint64_t)leader->frame_count]);
            load->sent_bytes += request_bytes;
        }
        int64_t count = receive(in, &response, 0);
        require(count == leader->batches, "partitions in a Produce response", count);
        for (; count > 0; count--, response.position += 8 + 8) {
            response.position += 4;
            int64_t error = get(&response, 2);
            require(error == 0, "Produce error", error);
        }
        load->latency_us += clock_us(CLOCK_MONOTONIC) - sent_us[acked % MAX_IN_FLIGHT];
        load->requests++;
        load->acked_bytes += request_bytes;
    }
    return NULL;
}

/* Advances a partition's offset past the whole batches of its response. */
static void read_partition(struct load *load, struct bytes *response, int64_t *offsets)
{
    int64_t partition = get(response, 4);
    int64_t error = get(response, 2);
    require(error == 0 && partition >= 0 && partition < MAX_PARTITIONS, "Fetch error", error);
    response->position += 8 + 8 + 4; /* high watermark, last stable offset, no aborts */
    int64_t records_bytes = get(response, 4);
    size_t end = response->position + (size_t)(records_bytes > 0 ? records_bytes : 0);
    for (size_t at = response->position; at + BATCH_HEADER_BYTES <= end;) {
        response->position = at;
        require(get(response, 8) == offsets[partition], "a gap at offset", offsets[partition]);
        size_t length = BATCH_PREFIX_BYTES + (size_t)get(response, 4);
        response->position = at + LAST_OFFSET_DELTA_AT;
        at += length;
        if (at <= end) {
            offsets[partition] += get(response, 4) + 1;
            load->consumed_bytes += length;
        }
    }
    response->position = end;
}

/* With the limits that the Java consumer has by default. */
static void *consume(void *context)
{
    struct leader *leader = context;
    struct bytes request = {0};
    struct bytes response = {0};
    int64_t offsets[MAX_PARTITIONS] = {0};
    int fd = connect_to(leader->port);
    FILE *in = fdopen(fd, "r");
    require(in != NULL, "fdopen", errno);
    for (;;) {
        begin_frame(&request, FETCH, FETCH_VERSION);
        put(&request, -1, 4);       /* replica id */
        put(&request, 500, 4);      /* fetch.max.wait.ms */
        put(&request, 1, 4);        /* fetch.min.bytes */
        put(&request, 50 << 20, 4); /* fetch.max.bytes */
        put(&request, 0, 1);        /* read_uncommitted */
        put_topic(&request, leader->load->topic, leader->partition_count);
        for (int i = 0; i < leader->partition_count; i++) {
            put(&request, leader->partitions[i], 4);
            put(&request, offsets[leader->partitions[i]], 8);
            put(&request, 1 << 20, 4);
        }
        end_frame(&request);
        send_frame(fd, &request);
        for (int64_t count = receive(in, &response, 4); count > 0; count--) {
            read_partition(leader->load, &response, offsets);
        }
    }
    return NULL;
}

static int number(const char *text, int min, int max)
{
    char *end;
    long value = strtol(text, &end, 10);
    require(end != text && *end == '\0' && value >= min && value <= max, "bad argument", value);
    return (int)value;
}

static void start(void *(*client)(void *), struct leader *leader, int count)
{
    for (int i = 0; i < count; i++) {
        pthread_t thread;
        require(pthread_create(&thread, NULL, client, leader) == 0, "cannot start a thread", i);
    }
}

static void measure(struct load *load, int seconds)
{
    puts("begin");
    uint64_t began_us = clock_us(CLOCK_MONOTONIC);
    uint64_t cpu_us = clock_us(CLOCK_PROCESS_CPUTIME_ID);
    load->acked_bytes = load->consumed_bytes = load->requests = load->latency_us = 0;
    sleep((unsigned)seconds);
    require(load->requests > 0, "no response in the counted time", seconds);
    printf("end\n{\"seconds\": %.6f, \"client_cpu_s\": %.3f, \"bytes\": %" PRIu64
           ", \"all_bytes\": %" PRIu64 ", \"consumed_bytes\": %" PRIu64 ", \"mean_ms\": %.3f}\n",
           (double)(clock_us(CLOCK_MONOTONIC) - began_us) / 1e6,
           (double)(clock_us(CLOCK_PROCESS_CPUTIME_ID) - cpu_us) / 1e6, load->acked_bytes,
           load->sent_bytes, load->consumed_bytes,
           (double)load->latency_us / (double)load->requests / 1e3);
}

int main(int argc, char **argv)
{
    static struct load load;
    static struct leader leaders[MAX_PARTITIONS];
    int partitions = argc - FIRST_PORT_ARGUMENT;
    require(partitions > 0 && partitions <= MAX_PARTITIONS, "wrong number of arguments", argc - 1);
    FILE *file = fopen(argv[2], "rb");
    require(file != NULL, "cannot open the batch file", errno);
    load.batch.length = fread(extend(&load.batch, MAX_BATCH_BYTES), 1, MAX_BATCH_BYTES, file);
    fclose(file);
    load.topic = argv[1];
    load.batches = number(argv[4], 1, MAX_PARTITIONS);
    load.in_flight = number(argv[5], 1, MAX_IN_FLIGHT);
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (int partition = 0; partition < partitions; partition++) {
        int port = number(argv[FIRST_PORT_ARGUMENT + partition], 1, UINT16_MAX);
        struct leader *leader = leaders;
        while (leader->port != 0 && leader->port != port) {
            leader++;
        }
        leader->load = &load;
        leader->port = port;
        leader->partitions[leader->partition_count++] = partition;
    }
    int consumers = number(argv[6], 0, 100);
    int late_consumers = number(argv[9], 0, 1) * consumers;
    for (int i = 0; i < partitions && leaders[i].port != 0; i++) {
        build_frames(&leaders[i]);
        start(consume, &leaders[i], consumers - late_consumers);
        start(produce, &leaders[i], number(argv[3], 1, 1000));
    }
    sleep((unsigned)number(argv[7], 0, 3600));
    for (int i = 0; i < partitions && leaders[i].port != 0; i++) {
        start(consume, &leaders[i], late_consumers);
    }
    measure(&load, number(argv[8], 1, 86400));
    _exit(0); /* exit() would wait for the threads' streams */
}
