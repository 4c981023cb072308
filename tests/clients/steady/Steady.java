// The application of ../steady_clients.py for Kafka's Java client: Steady SERVERS NAME.
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Steady {
    static void report(String line) {
        System.out.println(line.replace('\n', ' '));
    }

    static String describe(Exception error) {
        return error.getClass().getSimpleName() + ": " + error.getMessage();
    }

    static Properties connection(String servers) {
        var settings = new Properties();
        settings.put("bootstrap.servers", servers);
        if (System.getenv("STEADY_CA") != null) {
            settings.put("security.protocol", "SSL");
            settings.put("ssl.truststore.type", "PEM");
            settings.put("ssl.truststore.location", System.getenv("STEADY_CA"));
        }
        return settings;
    }

    static void consume(String servers, String name) {
        var settings = connection(servers);
        settings.put("group.id", name);
        settings.put("auto.offset.reset", "earliest");
        settings.put("auto.commit.interval.ms", "500");
        if (System.getenv("STEADY_PROTOCOL") != null) {
            settings.put("group.protocol", System.getenv("STEADY_PROTOCOL"));
        } else {
            settings.put("heartbeat.interval.ms", "200");
        }
        var text = new StringDeserializer();
        var consumer = new KafkaConsumer<>(settings, text, text);
        consumer.subscribe(List.of(name));
        while (true) {
            try {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    report("received " + record.value() + " " + record.offset());
                }
            } catch (KafkaException error) {
                report("error poll " + describe(error));
            }
        }
    }

    static void produce(String servers, String name, String release) {
        var settings = connection(servers);
        settings.put("enable.idempotence", "true");
        if (release.startsWith("2.")) {
            // With more, its sequence numbers can go wrong for good in a failover, on Kafka too.
            settings.put("max.in.flight.requests.per.connection", "1");
        }
        var text = new StringSerializer();
        var producer = new KafkaProducer<>(settings, text, text);
        for (var input = new Scanner(System.in); input.hasNext(); ) {
            int partition = input.nextInt();
            String value = input.next();
            try {
                producer.send(new ProducerRecord<>(name, partition, null, value), (where, error) ->
                    report(error == null ? "acked " + value
                                         : "failed " + value + " " + describe(error)));
            } catch (KafkaException error) {
                report("failed " + value + " " + describe(error));
            }
        }
    }

    public static void main(String[] words) throws IOException {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var build = new Properties();
        build.load(KafkaProducer.class.getResourceAsStream("/kafka/kafka-version.properties"));
        report("version " + build.getProperty("version"));
        new Thread(() -> consume(words[0], words[1])).start();
        produce(words[0], words[1], build.getProperty("version"));
    }
}
