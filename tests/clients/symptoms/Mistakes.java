import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The same as mistakes.py, with the Java client. */
public class Mistakes {
  public static void main(String[] args) {
    for (var argument : args) {
      new Thread(() -> attempt(List.of(argument.split("\\|")))).start();
    }
  }

  static KafkaProducer<String, String> producer(Properties settings) {
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  static KafkaConsumer<String, String> consumer(Properties settings) {
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  static void attempt(List<String> words) {
    var settings = new Properties();
    words.stream().skip(2).map(one -> one.split("=", 2)).forEach(one -> settings.put(one[0], one[1]));
    var topic = words.get(1);
    var value = words.get(0).equals("produce_large") ? "x".repeat(2_000_000) : "tea";
    var record = new ProducerRecord<String, String>(topic, value);
    try {
      switch (words.get(0)) {
        case "fence" -> {
          var first = producer(settings);
          first.initTransactions();
          first.beginTransaction();
          first.send(record).get();
          settings.put("client.id", "second");
          producer(settings).initTransactions();
          first.commitTransaction();
        }
        case "stall" -> {
          var consumer = consumer(settings);
          consumer.subscribe(List.of(topic));
          consumer.poll(Duration.ofHours(1));
        }
        case "seek" -> {
          var consumer = consumer(settings);
          var partition = new TopicPartition(topic, 0);
          consumer.assign(List.of(partition));
          consumer.seek(partition, 40);
          consumer.poll(Duration.ofHours(1));
        }
        case "abandon" -> {
          for (int number = 0; number < 1000; number++) {
            settings.put("group.id", number + "x".repeat(20_000));
            try (var consumer = consumer(settings)) {
              consumer.commitSync(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(0)));
            }
          }
        }
        default -> producer(settings).send(record).get();
      }
    } catch (Exception error) {
      System.err.println(error);
    }
  }
}
