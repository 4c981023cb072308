/* The table of tools. Packages make a link for each row; see `ottla --list-tools`. */
#include "cli/tools/tools.h"

#include <assert.h>
#include <string.h>

const struct tool tools[] = {
    {"kafka-acls", "AclCommand", "Add, remove and list ACLs", kafka_acls_main},
    {"kafka-avro-console-consumer", NULL, "Write Avro records to stdout as JSON",
     kafka_avro_console_consumer_main},
    {"kafka-avro-console-producer", NULL, "Produce the JSON lines of stdin as Avro",
     kafka_avro_console_producer_main},
    {"kafka-broker-api-versions", "BrokerApiVersionsCommand",
     "Print the API versions of each broker", kafka_broker_api_versions_main},
    {"kafka-cluster", "ClusterTool", "Show the cluster id and nodes; unregister a broker",
     kafka_cluster_main},
    {"kafka-configs", "ConfigCommand", "Show and change configuration", kafka_configs_main},
    {"kafka-console-consumer", "ConsoleConsumer", "Write the records of topics to stdout",
     kafka_console_consumer_main},
    {"kafka-console-producer", "ConsoleProducer", "Produce the lines of stdin",
     kafka_console_producer_main},
    {"kafka-console-share-consumer", "ConsoleShareConsumer",
     "Write the records of a share group to stdout", kafka_console_share_consumer_main},
    {"kafka-consumer-groups", "ConsumerGroupCommand",
     "List, describe and delete groups; reset offsets", kafka_consumer_groups_main},
    {"kafka-consumer-perf-test", "ConsumerPerformance", "Measure the throughput of a consumer",
     kafka_consumer_perf_test_main},
    {"kafka-delegation-tokens", "DelegationTokenCommand",
     "Create, renew, expire and describe delegation tokens", kafka_delegation_tokens_main},
    {"kafka-delete-records", "DeleteRecordsCommand", "Delete the records before an offset",
     kafka_delete_records_main},
    {"kafka-dump-log", "DumpLogSegments", "Print and check log segments and indexes",
     kafka_dump_log_main},
    {"kafka-features", "FeatureCommand", "Show and change feature levels", kafka_features_main},
    {"kafka-get-offsets", "GetOffsetShell", "Print the offsets of partitions",
     kafka_get_offsets_main},
    {"kafka-groups", "GroupsCommand", "List groups of all types", kafka_groups_main},
    {"kafka-json-schema-console-consumer", NULL, "Write JSON Schema records to stdout as JSON",
     kafka_json_schema_console_consumer_main},
    {"kafka-json-schema-console-producer", NULL, "Produce the JSON lines of stdin with a schema id",
     kafka_json_schema_console_producer_main},
    {"kafka-leader-election", "LeaderElectionCommand", "Elect preferred leaders",
     kafka_leader_election_main},
    {"kafka-log-dirs", "LogDirsCommand", "Print log directories and log sizes",
     kafka_log_dirs_main},
    {"kafka-metadata-quorum", "MetadataQuorumCommand",
     "Describe the metadata quorum; add and remove voters", kafka_metadata_quorum_main},
    {"kafka-producer-perf-test", "ProducerPerformance", "Measure produce throughput and latency",
     kafka_producer_perf_test_main},
    {"kafka-protobuf-console-consumer", NULL, "Write Protobuf records to stdout as JSON",
     kafka_protobuf_console_consumer_main},
    {"kafka-protobuf-console-producer", NULL, "Produce the JSON lines of stdin as Protobuf",
     kafka_protobuf_console_producer_main},
    {"kafka-reassign-partitions", "ReassignPartitionsCommand", "Move replicas between brokers",
     kafka_reassign_partitions_main},
    {"kafka-run-class", NULL, "Run a tool by the name of its Java class", kafka_run_class_main},
    {"kafka-server-start", "Kafka", "Run a broker", kafka_server_start_main},
    {"kafka-server-stop", NULL, "Stop the brokers of this executable", kafka_server_stop_main},
    {"kafka-share-groups", "ShareGroupCommand",
     "List, describe and delete share groups; reset offsets", kafka_share_groups_main},
    {"kafka-storage", "StorageTool", "Format and inspect log directories", kafka_storage_main},
    {"kafka-streams-groups", "StreamsGroupCommand",
     "List, describe and delete streams groups; reset offsets", kafka_streams_groups_main},
    {"kafka-topics", "TopicCommand", "Create, list, describe, alter and delete topics",
     kafka_topics_main},
    {"kafka-transactions", "TransactionsCommand", "Inspect and abort transactions",
     kafka_transactions_main},
    {0},
};

const struct tool *tools_find(const char *program)
{
    assert(program != NULL);
    const char *slash = strrchr(program, '/');
    const char *name = slash != NULL ? slash + 1 : program;
    for (const struct tool *tool = tools; tool->name != NULL; tool++) {
        size_t length = strlen(tool->name);
        if (strncmp(name, tool->name, length) == 0 &&
            (name[length] == '\0' || strcmp(name + length, ".sh") == 0)) {
            return tool;
        }
    }
    return NULL;
}
