# The driver of the OpenMessaging Benchmark for three Ottla brokers. It is the one for Kafka, so the
# same file measures a Kafka cluster.
name: Ottla
driverClass: io.openmessaging.benchmark.driver.kafka.KafkaBenchmarkDriver
replicationFactor: 3
topicConfig: |
  min.insync.replicas=2
commonConfig: |
  bootstrap.servers=localhost:9092
producerConfig: |
  acks=all
  enable.idempotence=true
  linger.ms=1
  batch.size=131072
consumerConfig: |
  auto.offset.reset=earliest
  enable.auto.commit=false
