# wurstmeister/kafka: no listeners, the host's LAN address, and KAFKA_CREATE_TOPICS.
x-test:
  inside: 192.0.2.100:9092
  outside: 192.0.2.100:9092
  topics: [test]
  add-volume: /kafka
services:
  kafka:
    image: ${IMAGE}
    ports: ["9092:9092"]
    volumes: ["/dev/null:/var/run/docker.sock"]
    environment:
      KAFKA_ADVERTISED_HOST_NAME: 192.0.2.100
      KAFKA_CREATE_TOPICS: test:1:1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
