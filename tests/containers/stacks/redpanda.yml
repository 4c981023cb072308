# Redpanda: flags in place of variables, and rpk in the health check and the init container.
x-test:
  inside: redpanda:9092
  outside: localhost:19092
  topics: [orders]
services:
  redpanda:
    image: ${IMAGE}
    ports: ["19092:19092"]
    volumes: ["data:/var/lib/redpanda/data"]
    command:
      - redpanda start
      - --mode dev-container --smp 1
      - --kafka-addr inside://0.0.0.0:9092,outside://0.0.0.0:19092
      - --advertise-kafka-addr inside://redpanda:9092,outside://localhost:19092
      - --rpc-addr redpanda:33145
      - --advertise-rpc-addr redpanda:33145
    healthcheck:
      test: rpk cluster health | grep -q 'Healthy:.*true'
      start_period: 60s
  init:
    image: ${IMAGE}
    depends_on:
      redpanda: {condition: service_healthy}
    command: topic create orders --if-not-exists -p 3 --brokers redpanda:9092
volumes: {data: {}}
