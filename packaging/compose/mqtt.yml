# One broker for devices and Kafka clients (docs/reference/mqtt.md).
# It has no login, so its ports are open only to this machine.
#
#   docker compose -f packaging/compose/mqtt.yml up --build --wait
services:
  ottla:
    build: ../..
    ports:
      - "127.0.0.1:1883:1883"
      - "127.0.0.1:8083:8083"
      - "127.0.0.1:9092:9092"
      - "127.0.0.1:9404:9404"
    volumes:
      - ottla-data:/data
    environment:
      KAFKA_LISTENERS: HOST://:9092,INTERNAL://:29092
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://ottla:29092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_OTTLA_MQTT_LISTENERS: tcp://:1883,ws://:8083
      KAFKA_OTTLA_MQTT_TOPIC_RULES: "alarms/#:alarms"

volumes:
  ottla-data:
