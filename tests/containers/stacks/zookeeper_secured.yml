# Three brokers that meet in a real ZooKeeper, with TLS, SASL and ACLs on every listener. The init
# container adds the clients' user through ZooKeeper, whose data does not survive `down`.
x-test:
  inside: kafka1:19092
  outside: localhost:9092
  brokers: 3
  topics: [replicated]
  login: [alice, alice-secret]
x-broker: &broker
  image: ${IMAGE}
  depends_on: [zookeeper]
x-common: &common
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:SASL_SSL,EXTERNAL:SASL_SSL
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_SASL_ENABLED_MECHANISMS: PLAIN,SCRAM-SHA-256
  KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
  KAFKA_OPTS: -Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf
  KAFKA_SSL_KEYSTORE_FILENAME: broker.jks
  KAFKA_SSL_KEYSTORE_CREDENTIALS: store
  KAFKA_SSL_KEY_CREDENTIALS: key
  KAFKA_SSL_TRUSTSTORE_FILENAME: ca.trust.jks
  KAFKA_SSL_TRUSTSTORE_CREDENTIALS: store
  KAFKA_AUTHORIZER_CLASS_NAME: kafka.security.authorizer.AclAuthorizer
  KAFKA_SUPER_USERS: User:broker;User:alice
services:
  zookeeper:
    image: ${ZOOKEEPER_IMAGE}
    healthcheck:
      test: [CMD, bash, -c, ": </dev/tcp/localhost/2181"]
      start_period: 60s
  kafka1:
    <<: *broker
    ports: ["9092:9092"]
    volumes: ["kafka1:/var/lib/kafka/data", "${SECRETS}:/etc/kafka/secrets:ro"]
    environment:
      <<: *common
      KAFKA_BROKER_ID: 0
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka1:19092,EXTERNAL://localhost:9092
      KAFKA_CREATE_TOPICS: replicated:2:3
  kafka2:
    <<: *broker
    ports: ["9093:9093"]
    volumes: ["kafka2:/var/lib/kafka/data", "${SECRETS}:/etc/kafka/secrets:ro"]
    environment:
      <<: *common
      KAFKA_BROKER_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka2:19092,EXTERNAL://localhost:9093
  kafka3:
    <<: *broker
    ports: ["9094:9094"]
    volumes: ["kafka3:/var/lib/kafka/data", "${SECRETS}:/etc/kafka/secrets:ro"]
    environment:
      <<: *common
      KAFKA_BROKER_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka3:19092,EXTERNAL://localhost:9094
  init:
    image: ${IMAGE}
    depends_on:
      kafka1: {condition: service_healthy}
    command: >
      kafka-configs --zookeeper zookeeper:2181 --alter --entity-type users --entity-name alice
      --add-config SCRAM-SHA-256=[password=alice-secret]
volumes: {kafka1: {}, kafka2: {}, kafka3: {}}
