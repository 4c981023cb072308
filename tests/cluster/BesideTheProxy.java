// Prints whether each line's pattern finds its text, and the partitions of records without a key.
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringSerializer;

public class BesideTheProxy {
    public static void main(String[] words) throws Exception {
        var matches = new ArrayList<Boolean>();
        for (var line : new String(System.in.readAllBytes(), StandardCharsets.UTF_8).split("\n")) {
            var parts = line.split("\t");
            matches.add(Pattern.compile(parts[0]).matcher(parts[1]).find());
        }
        System.out.println(matches);
        Map<String, Object> settings = Map.of("bootstrap.servers", words[0]);
        var text = new StringSerializer();
        var results = new ArrayList<Future<RecordMetadata>>();
        try (var producer = new KafkaProducer<>(settings, text, text)) {
            for (int i = 0; i < 1700; i++) {
                results.add(producer.send(new ProducerRecord<>("t", "x".repeat(1000))));
            }
        }
        var partitions = new ArrayList<Integer>();
        for (var result : results) {
            partitions.add(result.get().partition());
        }
        System.out.println(partitions);
    }
}
