/* Prints how librdkafka fares when one request gets an error: mock_faults API_KEY ERROR [SERVERS].
 * Without servers it runs against librdkafka's mock cluster, and injects the error there. */
#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>
#include <stdio.h>
#include <stdlib.h>

enum { PRODUCE = 0, END_TXN = 26, TIMEOUT_MS = 60000 };

static void delivered(rd_kafka_t *client, const rd_kafka_message_t *message, void *context)
{
    (void)client, (void)context;
    printf("delivery %s\n", rd_kafka_err2name(message->err));
}

static rd_kafka_t *new_client(rd_kafka_type_t type, const char *servers, const char *id_key)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    rd_kafka_conf_set(conf, "bootstrap.servers", servers, NULL, 0);
    rd_kafka_conf_set(conf, id_key, "id", NULL, 0);
    rd_kafka_conf_set(conf, "log_level", "0", NULL, 0);
    rd_kafka_conf_set(conf, "enable.auto.commit", "false", NULL, 0);
    rd_kafka_conf_set_dr_msg_cb(conf, delivered);
    return rd_kafka_new(type, conf, NULL, 0);
}

static void consume(const char *servers)
{
    rd_kafka_t *consumer = new_client(RD_KAFKA_CONSUMER, servers, "group.id");
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, "a", 0)->offset = 0;
    rd_kafka_assign(consumer, list);
    const rd_kafka_message_t *message = rd_kafka_consumer_poll(consumer, TIMEOUT_MS);
    printf("poll %s\n", message != NULL ? rd_kafka_err2name(message->err) : "nothing");
    printf("commit %s\n", rd_kafka_err2name(rd_kafka_commit(consumer, list, 0)));
}

int main(int count, char **words)
{
    int16_t api = (int16_t)strtol(words[1], NULL, 10);
    const char *servers = words[3];
    if (count == 3) {
        rd_kafka_mock_cluster_t *mock =
            rd_kafka_mock_cluster_new(new_client(RD_KAFKA_PRODUCER, "", "client.id"), 1);
        rd_kafka_mock_topic_create(mock, "a", 1, 1);
        rd_kafka_mock_push_request_errors(mock, api, 1, (int)strtol(words[2], NULL, 10));
        servers = rd_kafka_mock_cluster_bootstraps(mock);
    }
    rd_kafka_t *producer =
        new_client(RD_KAFKA_PRODUCER, servers, api == END_TXN ? "transactional.id" : "client.id");
    if (api == END_TXN && (rd_kafka_init_transactions(producer, TIMEOUT_MS) != NULL ||
                           rd_kafka_begin_transaction(producer) != NULL)) {
        return 1;
    }
    rd_kafka_producev(producer, RD_KAFKA_V_TOPIC("a"), RD_KAFKA_V_VALUE("x", 1), RD_KAFKA_V_END);
    rd_kafka_flush(producer, TIMEOUT_MS);
    if (api == END_TXN) {
        printf("end %s\n", rd_kafka_error_name(rd_kafka_commit_transaction(producer, TIMEOUT_MS)));
    } else if (api != PRODUCE) {
        consume(servers);
    }
    fflush(stdout);
    _Exit(0);
}
