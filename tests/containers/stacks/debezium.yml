# debezium/kafka: NODE_ID and NODE_ROLE.
x-test:
  inside: kafka:9092
  outside: kafka:9092
  add-volume: /kafka/data
services:
  kafka:
    image: ${IMAGE}
    ports: ["9092:9092", "9093:9093"]
    environment:
      CLUSTER_ID: oh-sxaDRTcyAr6pFRbXyzA
      NODE_ID: 1
      NODE_ROLE: combined
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_LISTENERS: PLAINTEXT://kafka:9092,CONTROLLER://kafka:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
