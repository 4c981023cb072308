/* The client of bench/delayed: produces records with random due times, then consumes them and
 * measures how late each arrives.
 *
 * usage: delayed_load BOOTSTRAP TOPIC PARTITIONS RECORDS VALUE_BYTES FIRST_DUE_MS WINDOW_MS
 * It prints one JSON object after each phase. With WINDOW_MS 0 the records are ordinary ones, and
 * are not consumed.
 */
#include <inttypes.h>
#include <librdkafka/rdkafka.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { LATENESS_MAX_MS = 600000, PATIENCE_MS = 120000 };

struct load {
    const char *bootstrap;
    const char *topic;
    int32_t partitions;
    int64_t records;
    size_t value_bytes;
    int64_t first_due_ms;
    int64_t window_ms;
};

static int64_t now_ms(void)
{
    struct timespec now;
    timespec_get(&now, TIME_UTC);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void require(bool condition, const char *problem)
{
    if (!condition) {
        fprintf(stderr, "delayed_load: %s\n", problem);
        exit(1);
    }
}

/* A record's due time follows from its number. */
static int64_t due_ms_of(const struct load *load, int64_t number)
{
    uint64_t hash = (uint64_t)number * 0x9e3779b97f4a7c15u;
    hash = (hash ^ hash >> 32) * 0x9e3779b97f4a7c15u;
    return load->first_due_ms + (int64_t)((hash >> 24) % (uint64_t)load->window_ms);
}

static void acknowledged(rd_kafka_t *client, const rd_kafka_message_t *message, void *context)
{
    (void)client;
    (void)context;
    require(message->err == RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_err2str(message->err));
}

static rd_kafka_t *connect_client(const struct load *load, rd_kafka_type_t type,
                                  const char *const *settings)
{
    char why[512];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    rd_kafka_conf_set(conf, "bootstrap.servers", load->bootstrap, why, sizeof why);
    for (; *settings != NULL; settings += 2) {
        require(rd_kafka_conf_set(conf, settings[0], settings[1], why, sizeof why) == 0, why);
    }
    if (type == RD_KAFKA_PRODUCER) {
        rd_kafka_conf_set_dr_msg_cb(conf, acknowledged);
    }
    rd_kafka_t *client = rd_kafka_new(type, conf, why, sizeof why);
    require(client != NULL, why);
    return client;
}

static void produce(const struct load *load)
{
    static const char *const settings[] = {"enable.idempotence", "true",
                                           "delivery.report.only.error", "true", NULL};
    rd_kafka_t *client = connect_client(load, RD_KAFKA_PRODUCER, settings);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, load->topic, NULL);
    char *value = calloc(1, load->value_bytes);
    int64_t began_ms = now_ms();
    require(value != NULL, "out of memory");
    for (int64_t number = 0; number < load->records;) {
        char due[24];
        snprintf(due, sizeof due, "%" PRId64, load->window_ms > 0 ? due_ms_of(load, number) : 0);
        memcpy(value, &number, sizeof number);
        rd_kafka_resp_err_t error = rd_kafka_producev(
            client, RD_KAFKA_V_RKT(topic),
            RD_KAFKA_V_PARTITION((int32_t)(number % load->partitions)),
            RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_VALUE(value, load->value_bytes),
            RD_KAFKA_V_HEADER(load->window_ms > 0 ? "ottla-deliver-at" : "any-other-header", due,
                              -1),
            RD_KAFKA_V_END);
        if (error == RD_KAFKA_RESP_ERR__QUEUE_FULL) {
            rd_kafka_poll(client, 1);
        } else {
            require(error == RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_err2str(error));
            number++;
        }
    }
    require(rd_kafka_flush(client, PATIENCE_MS) == 0, "the records are not acknowledged");
    printf("{\"produce_s\": %.1f}\n", (double)(now_ms() - began_ms) / 1000);
    fflush(stdout);
    free(value);
    rd_kafka_topic_destroy(topic);
    rd_kafka_destroy(client);
}

static int quantile_ms(const int64_t *counts, int64_t records, double quantile)
{
    int late_ms = 0;
    for (int64_t seen = counts[0]; (double)seen < quantile * (double)records;) {
        seen += counts[++late_ms];
    }
    return late_ms;
}

static void consume(const struct load *load)
{
    static const char *const settings[] = {"queued.min.messages", "10000000", NULL};
    static int64_t counts[LATENESS_MAX_MS + 1];
    rd_kafka_t *client = connect_client(load, RD_KAFKA_CONSUMER, settings);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, load->topic, NULL);
    rd_kafka_queue_t *queue = rd_kafka_queue_new(client);
    bool *is_seen = calloc((size_t)load->records, sizeof *is_seen);
    require(is_seen != NULL, "out of memory");
    for (int32_t partition = 0; partition < load->partitions; partition++) {
        require(rd_kafka_consume_start_queue(topic, partition, 0, queue) == 0, "cannot consume");
    }
    for (int64_t seen = 0; seen < load->records;) {
        rd_kafka_message_t *message = rd_kafka_consume_queue(queue, 1000);
        if (message == NULL) {
            require(now_ms() < load->first_due_ms + load->window_ms + PATIENCE_MS,
                    "records are missing");
            continue;
        }
        int64_t number;
        require(message->err == RD_KAFKA_RESP_ERR_NO_ERROR, rd_kafka_err2str(message->err));
        memcpy(&number, message->payload, sizeof number);
        int64_t late_ms = now_ms() - due_ms_of(load, number);
        require(late_ms >= 0, "a record arrived early");
        require(!is_seen[number], "a record arrived twice");
        is_seen[number] = true;
        counts[late_ms < LATENESS_MAX_MS ? late_ms : LATENESS_MAX_MS]++;
        seen++;
        rd_kafka_message_destroy(message);
    }
    printf("{\"p50\": %d, \"p99\": %d, \"p999\": %d, \"max\": %d}\n",
           quantile_ms(counts, load->records, 0.5), quantile_ms(counts, load->records, 0.99),
           quantile_ms(counts, load->records, 0.999), quantile_ms(counts, load->records, 1));
    free(is_seen);
}

int main(int count, char **words)
{
    require(count == 8, "see the usage in delayed_load.c");
    struct load load = {words[1],
                        words[2],
                        (int32_t)strtol(words[3], NULL, 10),
                        strtoll(words[4], NULL, 10),
                        strtoul(words[5], NULL, 10),
                        strtoll(words[6], NULL, 10),
                        strtoll(words[7], NULL, 10)};
    require(load.partitions > 0 && load.records > 0 && load.value_bytes >= sizeof(int64_t),
            "it needs partitions, records, and values of at least 8 bytes");
    produce(&load);
    if (load.window_ms > 0) {
        consume(&load);
    }
    return 0;
}
