# confluentinc/cp-kafka before 7.4: the command edits the start scripts and formats with a new
# random id at every start. The init container waits with cub.
x-test:
  inside: kafka:29092
  outside: localhost:9092
  topics: [users]
services:
  kafka:
    image: ${IMAGE}
    hostname: kafka
    ports: ["9092:9092"]
    volumes: ["data:/var/lib/kafka"]
    healthcheck:
      test: unset JMX_PORT && kafka-topics --bootstrap-server localhost:9092 --list
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:29093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://kafka:29092,CONTROLLER://kafka:29093,HOST://0.0.0.0:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      JMX_PORT: 9997
    command:
      - bash
      - -c
      - |
        sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' /etc/confluent/docker/configure
        sed -i 's/cub zk-ready/echo ignore zk-ready/' /etc/confluent/docker/ensure
        echo "kafka-storage format --ignore-formatted -t $$(kafka-storage random-uuid)" \
          "-c /etc/kafka/kafka.properties" >> /etc/confluent/docker/ensure
        exec /etc/confluent/docker/run
  init:
    image: ${IMAGE}
    command: >-
      bash -c 'cub kafka-ready -b kafka:29092 1 30 &&
      kafka-topics --create --if-not-exists --topic users --bootstrap-server kafka:29092'
volumes:
  data:
