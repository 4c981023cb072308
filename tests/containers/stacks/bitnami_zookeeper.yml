# bitnami/kafka with ZooKeeper's address, and an init container that waits for its health.
x-test:
  inside: kafka:9093
  outside: localhost:9092
  topics: [orders]
services:
  kafka:
    image: ${IMAGE}
    hostname: kafka
    ports: ["9092:9092"]
    volumes: ["data:/tmp/kafka-logs"]
    healthcheck:
      test: ["CMD-SHELL", "kafka-topics.sh --bootstrap-server kafka:9093 --list"]
      interval: 5s
      retries: 30
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_CFG_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_CFG_LISTENERS: INTERNAL://:9093,OUTSIDE://:9092
      KAFKA_CFG_ADVERTISED_LISTENERS: INTERNAL://kafka:9093,OUTSIDE://localhost:9092
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,OUTSIDE:PLAINTEXT
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: INTERNAL
      ALLOW_PLAINTEXT_LISTENER: "yes"
  init:
    image: ${IMAGE}
    depends_on:
      kafka:
        condition: service_healthy
    entrypoint: [/bin/sh, -c]
    command:
      - |
        kafka-topics.sh --bootstrap-server kafka:9093 --list
        kafka-topics.sh --bootstrap-server kafka:9093 --create --if-not-exists --topic orders \
          --replication-factor 1 --partitions 1
        kafka-topics.sh --bootstrap-server kafka:9093 --list
volumes:
  data:
