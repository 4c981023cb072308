# apache/kafka: three controllers and two brokers, without a CLUSTER_ID.
x-test:
  inside: kafka-1:19092
  outside: localhost:29092
  brokers: 2
  add-volume: /var/lib/kafka/data
x-quorum: &quorum
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@controller-1:9093,2@controller-2:9093,3@controller-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
x-controller: &controller
  <<: *quorum
  KAFKA_PROCESS_ROLES: controller
  KAFKA_LISTENERS: CONTROLLER://:9093
x-broker: &broker
  <<: *quorum
  KAFKA_PROCESS_ROLES: broker
  KAFKA_LISTENERS: PLAINTEXT://:19092,HOST://:9092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
services:
  kafka-1:
    image: ${IMAGE}
    ports: ["29092:9092"]
    environment:
      <<: *broker
      KAFKA_NODE_ID: 4
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-1:19092,HOST://localhost:29092
  kafka-2:
    image: ${IMAGE}
    ports: ["39092:9092"]
    environment:
      <<: *broker
      KAFKA_NODE_ID: 5
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-2:19092,HOST://localhost:39092
  controller-1:
    image: ${IMAGE}
    environment: {<<: *controller, KAFKA_NODE_ID: 1}
  controller-2:
    image: ${IMAGE}
    environment: {<<: *controller, KAFKA_NODE_ID: 2}
  controller-3:
    image: ${IMAGE}
    environment: {<<: *controller, KAFKA_NODE_ID: 3}
