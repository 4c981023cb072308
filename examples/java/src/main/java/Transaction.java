import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes exactly one invoice for each order, until Ctrl-C. An error ends the program. Its next
 * start aborts the open transaction and repeats that work.
 */
void main() {
  var writing = new Properties();
  writing.put("bootstrap.servers", "localhost:9092");
  // Each running copy needs its own transactional id, and keeps it across restarts.
  writing.put("transactional.id", "billing-1");
  writing.put("key.serializer", StringSerializer.class);
  writing.put("value.serializer", StringSerializer.class);

  var reading = new Properties();
  reading.put("bootstrap.servers", "localhost:9092");
  reading.put("group.id", "billing");
  reading.put("group.protocol", "consumer");
  reading.put("auto.offset.reset", "earliest");
  reading.put("enable.auto.commit", false); // The transaction commits the offsets.
  reading.put("isolation.level", "read_committed");
  reading.put("key.deserializer", StringDeserializer.class);
  reading.put("value.deserializer", StringDeserializer.class);

  var shutdown = new Shutdown();
  try (var producer = new KafkaProducer<String, String>(writing);
      var consumer = new KafkaConsumer<String, String>(reading)) {
    producer.initTransactions();
    consumer.subscribe(List.of("orders"));
    while (!shutdown.isRequested()) {
      var orders = consumer.poll(Duration.ofSeconds(1));
      if (orders.isEmpty()) {
        continue;
      }
      producer.beginTransaction();
      for (var order : orders) {
        var invoice = "invoice for " + order.value();
        producer.send(new ProducerRecord<>("invoices", order.key(), invoice));
      }
      producer.sendOffsetsToTransaction(orders.nextOffsets(), consumer.groupMetadata());
      producer.commitTransaction();
      orders.forEach(order -> IO.println("Billed " + order.value()));
    }
  }
}
