// ../python/steady_transactions.py for Kafka's Java client: SteadyTransactions SERVERS NAME.
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringSerializer;

public class SteadyTransactions {
    static String transact(KafkaProducer<String, String> producer, String topic, int number)
            throws InterruptedException {
        producer.beginTransaction();
        try {
            for (int partition = 0; partition < 6; partition++) {
                producer.send(new ProducerRecord<>(topic, partition, null, String.valueOf(number)));
                Thread.sleep(50);
            }
            producer.commitTransaction();
            return "committed";
        } catch (KafkaException error) {
            producer.abortTransaction(); // throws after a fatal error
            return "aborted";
        }
    }

    public static void main(String[] words) throws InterruptedException {
        var settings = new Properties();
        settings.put("bootstrap.servers", words[0]);
        settings.put("transactional.id", words[1]);
        settings.put("security.protocol", "SSL");
        settings.put("ssl.truststore.type", "PEM");
        settings.put("ssl.truststore.location", System.getenv("STEADY_CA"));
        var text = new StringSerializer();
        try (var producer = new KafkaProducer<>(settings, text, text)) {
            producer.initTransactions();
            for (int number = 0; ; number++) {
                System.out.println(transact(producer, words[1], number) + " " + number);
            }
        } catch (KafkaException | IllegalStateException error) {
            System.out.println(("fatal " + error + " " + error.getCause()).replace('\n', ' '));
        }
    }
}
