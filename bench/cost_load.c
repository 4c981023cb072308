/* The librdkafka load of bench/cost: one record at a time goes to each partition in turn, and a
 * consumer of all partitions reads it before the next is sent.
 *
 *   cost_load BROKERS TOPIC PARTITIONS WARM_RECORDS RECORDS
 *
 * It prints "begin" and "end" around the counted records, and waits for a line of input after
 * each. Any error ends it with status 1. */
#include <librdkafka/rdkafka.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { VALUE_BYTES = 1000, PAUSE_US = 3000, TIMEOUT_MS = 60000, PARTITION_STEP = 7919 };

static _Noreturn void fail(const char *reason)
{
    (void)fprintf(stderr, "cost_load: %s\n", reason);
    exit(1);
}

static rd_kafka_t *new_client(rd_kafka_type_t type, const char *brokers, const char *key,
                              const char *value)
{
    char error[256];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    if (rd_kafka_conf_set(conf, "bootstrap.servers", brokers, error, sizeof error) != 0 ||
        rd_kafka_conf_set(conf, key, value, error, sizeof error) != 0) {
        fail(error);
    }
    rd_kafka_t *client = rd_kafka_new(type, conf, error, sizeof error);
    if (client == NULL) {
        fail(error);
    }
    return client;
}

static void mark(const char *word)
{
    if (puts(word) < 0 || fflush(stdout) != 0 || getchar() != '\n') {
        fail("the benchmark has ended");
    }
}

static void send_one(rd_kafka_topic_t *topic, int32_t partition)
{
    static char value[VALUE_BYTES];
    if (rd_kafka_produce(topic, partition, 0, value, sizeof value, NULL, 0, NULL) != 0) {
        fail(rd_kafka_err2str(rd_kafka_last_error()));
    }
}

static void receive_one(rd_kafka_queue_t *queue)
{
    rd_kafka_message_t *message = rd_kafka_consume_queue(queue, TIMEOUT_MS);
    if (message == NULL || message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        fail(message == NULL ? "no record came" : rd_kafka_message_errstr(message));
    }
    rd_kafka_message_destroy(message);
}

int main(int argc, char **argv)
{
    if (argc != 6) {
        fail("usage: cost_load BROKERS TOPIC PARTITIONS WARM_RECORDS RECORDS");
    }
    int32_t partitions = (int32_t)strtol(argv[3], NULL, 10);
    long warm = strtol(argv[4], NULL, 10);
    long records = strtol(argv[5], NULL, 10);
    if (partitions < 1) {
        fail("PARTITIONS must be at least 1");
    }
    rd_kafka_t *producer = new_client(RD_KAFKA_PRODUCER, argv[1], "linger.ms", "0");
    rd_kafka_t *consumer = new_client(RD_KAFKA_CONSUMER, argv[1], "enable.auto.commit", "false");
    rd_kafka_topic_t *written = rd_kafka_topic_new(producer, argv[2], NULL);
    rd_kafka_topic_t *read = rd_kafka_topic_new(consumer, argv[2], NULL);
    rd_kafka_queue_t *queue = rd_kafka_queue_new(consumer);
    for (int32_t i = 0; i < partitions; i++) {
        if (rd_kafka_consume_start_queue(read, i, 0, queue) != 0) {
            fail(rd_kafka_err2str(rd_kafka_last_error()));
        }
        send_one(written, i);
    }
    for (int32_t i = 0; i < partitions; i++) {
        receive_one(queue);
    }
    for (long i = 0; i < warm + records; i++) {
        if (i == warm) {
            mark("begin");
        }
        send_one(written, (int32_t)(i * PARTITION_STEP % partitions));
        receive_one(queue);
        usleep(i < warm ? 0 : PAUSE_US);
    }
    mark("end");
    return 0;
}
