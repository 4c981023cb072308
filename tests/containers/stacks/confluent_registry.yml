# confluentinc/cp-kafka, cp-schema-registry and cp-kafka-rest, all replaced.
x-test:
  inside: broker:29092
  outside: localhost:9092
  topics: [_schemas, posted]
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
  rest-proxy:
    image: ${IMAGE}
    depends_on: [broker]
    environment:
      KAFKA_REST_HOST_NAME: rest-proxy
      KAFKA_REST_BOOTSTRAP_SERVERS: broker:29092
      KAFKA_REST_SCHEMA_REGISTRY_URL: http://schema-registry:8081
    healthcheck:
      test: curl -fs http://localhost:8082/topics && ottla container-health
      interval: 1s
      retries: 30
  init:
    image: ${IMAGE}
    depends_on:
      schema-registry: {condition: service_healthy}
      rest-proxy: {condition: service_healthy}
    command: [curl, -fsS, -H, "Content-Type: application/vnd.kafka.avro.v2+json",
              -d, '{"value_schema": "\"int\"", "records": [{"value": 1}]}',
              "http://rest-proxy:8082/topics/posted"]
volumes:
  data: {}
