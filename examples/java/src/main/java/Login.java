import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Logs in with SCRAM as the user "shop", and writes an order. */
void main() throws Exception {
  // In a JAAS string, backslashes and quotes must be escaped.
  var password = System.getenv("SHOP_PASSWORD").replace("\\", "\\\\").replace("\"", "\\\"");
  var settings = new Properties();
  settings.put("bootstrap.servers", "localhost:9092");
  // With TLS, use SASL_SSL and ssl.truststore.location.
  settings.put("security.protocol", "SASL_PLAINTEXT");
  settings.put("sasl.mechanism", "SCRAM-SHA-512");
  settings.put(
      "sasl.jaas.config",
      "org.apache.kafka.common.security.scram.ScramLoginModule required"
          + " username=\"shop\" password=\"%s\";".formatted(password));
  settings.put("key.serializer", StringSerializer.class);
  settings.put("value.serializer", StringSerializer.class);

  try (var producer = new KafkaProducer<String, String>(settings)) {
    var stored = producer.send(new ProducerRecord<>("orders", "tea")).get();
    IO.println("Logged in and stored an order at offset " + stored.offset());
  }
}
