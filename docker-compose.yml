# One broker, reachable from this machine at localhost:9092 and from other services at ottla:29092.
#
#   docker compose up --build --wait
#
# Or three brokers that make one cluster, at localhost:19092, localhost:29092 and localhost:39092,
# from other services at ottla-1:9092, ottla-2:9092 and ottla-3:9092:
#
#   docker compose --profile cluster up --build --wait
#
# The web console is at http://localhost:9404/, and for the other two brokers at ports 9405 and 9406.
# Nothing needs a login here, so all ports are open only to this machine. Without IPv6, and with
# Podman as root, set OTTLA_LOOPBACK_6=127.0.0.2.
#
# .env names the default profile. The image has a health check of its own, so --wait returns once
# the brokers serve clients, and a service can wait for one:
#
#   depends_on:
#     ottla:
#       condition: service_healthy
x-cluster-environment: &cluster-environment
  CLUSTER_ID: b3R0bGEtY29tcG9zZS0tLQ
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@ottla-1:9093,2@ottla-2:9093,3@ottla-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: HOST://:29092,INTERNAL://:9092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2

services:
  ottla:
    build: .
    profiles: [one]
    ports:
      - "127.0.0.1:9092:9092"
      - "${OTTLA_LOOPBACK_6:-[::1]}:9092:9092"
      - "127.0.0.1:9404:9404"
    volumes:
      - ottla-data:/data
    environment:
      KAFKA_LISTENERS: HOST://:9092,INTERNAL://:29092
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://ottla:29092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
      # Deletes the oldest records of the largest topics above 20 GB; see docs/reference/disks.md.
      # KAFKA_OTTLA_RETENTION_DISK_BYTES: 20000000000

  ottla-1:
    build: .
    profiles: [cluster]
    hostname: ottla-1
    ports:
      - "127.0.0.1:19092:29092"
      - "${OTTLA_LOOPBACK_6:-[::1]}:19092:29092"
      - "127.0.0.1:9404:9404"
    volumes:
      - ottla-1-data:/data
    environment:
      <<: *cluster-environment
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:19092,INTERNAL://ottla-1:9092

  ottla-2:
    build: .
    profiles: [cluster]
    hostname: ottla-2
    ports:
      - "127.0.0.1:29092:29092"
      - "${OTTLA_LOOPBACK_6:-[::1]}:29092:29092"
      - "127.0.0.1:9405:9404"
    volumes:
      - ottla-2-data:/data
    environment:
      <<: *cluster-environment
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:29092,INTERNAL://ottla-2:9092

  ottla-3:
    build: .
    profiles: [cluster]
    hostname: ottla-3
    ports:
      - "127.0.0.1:39092:29092"
      - "${OTTLA_LOOPBACK_6:-[::1]}:39092:29092"
      - "127.0.0.1:9406:9404"
    volumes:
      - ottla-3-data:/data
    environment:
      <<: *cluster-environment
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:39092,INTERNAL://ottla-3:9092

volumes:
  ottla-data:
  ottla-1-data:
  ottla-2-data:
  ottla-3-data:
