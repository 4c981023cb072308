import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Reads orders as a member of the group "kitchen", until Ctrl-C. */
void main() {
  var settings = new Properties();
  settings.put("bootstrap.servers", "localhost:9092");
  settings.put("group.id", "kitchen");
  settings.put("group.protocol", "consumer");
  settings.put("auto.offset.reset", "earliest"); // A new group starts at the first record.
  settings.put("enable.auto.commit", false);
  settings.put("key.deserializer", StringDeserializer.class);
  settings.put("value.deserializer", StringDeserializer.class);

  var shutdown = new Shutdown();
  // Closing the consumer hands its partitions to the other members.
  try (var consumer = new KafkaConsumer<String, String>(settings)) {
    consumer.subscribe(List.of("orders"));
    while (!shutdown.isRequested()) {
      var orders = consumer.poll(Duration.ofSeconds(1));
      for (var order : orders) {
        IO.println(order.key() + " ordered " + order.value());
      }
      consumer.commitSync(orders.nextOffsets()); // A crash before this line repeats the records.
    }
  }
}
