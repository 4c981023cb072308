import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes three orders, and prints where the broker has stored each. */
void main() throws Exception {
  // The producer is idempotent by default, so a retry writes no duplicate.
  var settings = new Properties();
  settings.put("bootstrap.servers", "localhost:9092");
  settings.put("key.serializer", StringSerializer.class);
  settings.put("value.serializer", StringSerializer.class);

  try (var producer = new KafkaProducer<String, String>(settings)) {
    var results =
        List.of(
            producer.send(new ProducerRecord<>("orders", "alice", "tea")),
            producer.send(new ProducerRecord<>("orders", "carol", "coffee")),
            producer.send(new ProducerRecord<>("orders", "alice", "cake")));
    for (var result : results) {
      var stored = result.get(); // send() only queues a record. This waits for the result.
      IO.println("Stored in partition " + stored.partition() + " at offset " + stored.offset());
    }
  }
}
