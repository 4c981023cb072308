/* Kafka's command-line tools, chosen by name. */
#ifndef OTTLA_CLI_TOOLS_TOOLS_H
#define OTTLA_CLI_TOOLS_TOOLS_H

struct tool {
    const char *name;       /* without .sh */
    const char *java_class; /* without its package, for kafka-run-class; null: none */
    const char *summary;
    int (*main)(int count, char **words); /* words[0] is the name; returns the exit code */
};

/* Sorted by name; ends with a row of zeros. */
extern const struct tool tools[];

/* The tool for a program name or path, with or without .sh; null when there is none. */
const struct tool *tools_find(const char *program);

/* The entry functions. */
int kafka_acls_main(int count, char **words);
int kafka_avro_console_consumer_main(int count, char **words);
int kafka_avro_console_producer_main(int count, char **words);
int kafka_broker_api_versions_main(int count, char **words);
int kafka_cluster_main(int count, char **words);
int kafka_configs_main(int count, char **words);
int kafka_console_consumer_main(int count, char **words);
int kafka_console_producer_main(int count, char **words);
int kafka_console_share_consumer_main(int count, char **words);
int kafka_consumer_groups_main(int count, char **words);
int kafka_consumer_perf_test_main(int count, char **words);
int kafka_delegation_tokens_main(int count, char **words);
int kafka_delete_records_main(int count, char **words);
int kafka_dump_log_main(int count, char **words);
int kafka_features_main(int count, char **words);
int kafka_get_offsets_main(int count, char **words);
int kafka_groups_main(int count, char **words);
int kafka_json_schema_console_consumer_main(int count, char **words);
int kafka_json_schema_console_producer_main(int count, char **words);
int kafka_leader_election_main(int count, char **words);
int kafka_log_dirs_main(int count, char **words);
int kafka_metadata_quorum_main(int count, char **words);
int kafka_producer_perf_test_main(int count, char **words);
int kafka_protobuf_console_consumer_main(int count, char **words);
int kafka_protobuf_console_producer_main(int count, char **words);
int kafka_reassign_partitions_main(int count, char **words);
int kafka_run_class_main(int count, char **words);
int kafka_server_start_main(int count, char **words);
int kafka_server_stop_main(int count, char **words);
int kafka_share_groups_main(int count, char **words);
int kafka_storage_main(int count, char **words);
int kafka_streams_groups_main(int count, char **words);
int kafka_topics_main(int count, char **words);
int kafka_transactions_main(int count, char **words);

#endif
