# confluentinc/confluent-local: the protocol map, the roles and the quorum are the image's defaults.
x-test:
  inside: kafka:29092
  outside: localhost:9092
  add-volume: /var/lib/kafka/data
services:
  kafka:
    image: ${IMAGE}
    hostname: kafka
    ports: ["9092:9092"]
    environment:
      KAFKA_LISTENERS: PLAINTEXT://kafka:29092,CONTROLLER://localhost:29093,PLAINTEXT_HOST://0.0.0.0:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092
