# confluentinc/cp-kafka and confluentinc/cp-schema-registry, both replaced.
x-test:
  inside: broker:29092
  outside: localhost:9092
  topics: [_schemas]
services:
  broker:
    image: ${IMAGE}
    ports: ["9092:9092"]
    volumes: ["data:/var/lib/kafka/data"]
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker:29093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://:29092,CONTROLLER://:29093,HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker:29092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
      CLUSTER_ID: MkU3OEVBNTcwNTJENDM2Qk
  schema-registry:
    image: ${IMAGE}
    depends_on: [broker]
    environment:
      SCHEMA_REGISTRY_HOST_NAME: schema-registry
      SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: PLAINTEXT://broker:29092
      SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8081
    healthcheck:
      test: curl -fs http://localhost:8081/subjects && ottla container-health
      interval: 1s
      retries: 30
  init:
    image: ${IMAGE}
    depends_on:
      schema-registry: {condition: service_healthy}
    command: [curl, -fsS, --json, '{"schema": "\"int\""}',
              "http://schema-registry:8081/subjects/check-value/versions"]
volumes:
  data: {}
