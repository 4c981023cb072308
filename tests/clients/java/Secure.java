// The security probe (see ../test_security.py) for Kafka's Java client: Secure PROPERTIES_FILE
import java.io.FileReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Secure {
    static final int BATCH = 20;

    public static void main(String[] words) throws Exception {
        String topic = System.getenv("PROBE_TOPIC");
        Properties settings = new Properties();
        settings.load(new FileReader(words[0]));
        settings.put("bootstrap.servers", System.getenv("PROBE_SERVER"));
        int sent = 0;
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.partitionsFor(topic);
            long end = System.currentTimeMillis() + 1000 * Long.parseLong(System.getenv("PROBE_SECONDS"));
            do {
                List<Future<?>> results = new ArrayList<>();
                for (int i = 0; i < BATCH; i++)
                    results.add(producer.send(new ProducerRecord<>(topic, String.valueOf(sent++))));
                for (Future<?> result : results) result.get();
            } while (System.currentTimeMillis() < end);
        }
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            TopicPartition partition = new TopicPartition(topic, 0);
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            for (int received = 0; received < sent; )
                for (var record : consumer.poll(Duration.ofSeconds(1)))
                    if (!record.value().equals(String.valueOf(received++)))
                        throw new AssertionError(record);
        }
    }
}
