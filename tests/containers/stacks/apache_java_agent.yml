# apache/kafka: JVM options, listeners bound to the service name, nc, no published port.
x-test:
  inside: kafka:9092
  outside: kafka:9092
  add-volume: /var/lib/kafka/data
services:
  kafka:
    image: ${IMAGE}
    healthcheck:
      test: "nc -z kafka 9092"
      interval: 5s
      retries: 30
    environment:
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_PROCESS_ROLES: controller,broker
      KAFKA_NODE_ID: 1
      KAFKA_METADATA_LOG_SEGMENT_MS: 15000
      KAFKA_METADATA_MAX_RETENTION_MS: 60000
      KAFKA_METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS: 2800
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "true"
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_OPTS: "-javaagent:/tmp/opentelemetry-javaagent.jar -Dotel.jmx.target.system=kafka-broker"
      CLUSTER_ID: ckjPoprWQzOf0-FuNkGfFQ
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_LISTENERS: PLAINTEXT://kafka:9092,CONTROLLER://kafka:9093
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      OTEL_EXPORTER_OTLP_ENDPOINT: http://otel-collector:4318
      OTEL_RESOURCE_ATTRIBUTES: service.namespace=demo,service.criticality=low
      OTEL_SERVICE_NAME: kafka
      OTEL_EXPERIMENTAL_SDK_TELEMETRY_VERSION: latest
      KAFKA_HEAP_OPTS: "-Xmx400m -Xms400m"
