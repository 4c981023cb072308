# Three brokers written for ZooKeeper, with a static quorum added in place of that service.
x-test:
  inside: kafka1:19092
  outside: localhost:9092
  brokers: 3
  topics: [replicated]
  add-volume: /var/lib/kafka/data
x-common: &common
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka1:9099,2@kafka2:9099,3@kafka3:9099
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
services:
  kafka1:
    image: ${IMAGE}
    ports: ["9092:9092"]
    environment:
      <<: *common
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka1:19092,EXTERNAL://localhost:9092
      KAFKA_CREATE_TOPICS: replicated:2:3
  kafka2:
    image: ${IMAGE}
    ports: ["9093:9093"]
    environment:
      <<: *common
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka2:19093,EXTERNAL://localhost:9093
  kafka3:
    image: ${IMAGE}
    ports: ["9094:9094"]
    environment:
      <<: *common
      KAFKA_BROKER_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka3:19094,EXTERNAL://localhost:9094
