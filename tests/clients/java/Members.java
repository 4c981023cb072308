// The probe of ../test_seek.py for Kafka's Java client: Members MODE SERVERS.
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Members {
    // Without a listener, a fenced member of the consumer protocol drops its partitions on the
    // network thread, and a concurrent poll() can throw IllegalStateException.
    static class Listener implements ConsumerRebalanceListener {
        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}
    }

    static void consume(int member, String mode, String servers) {
        var settings = new Properties();
        settings.put("bootstrap.servers", servers);
        settings.put("group.id", "g");
        settings.put("auto.offset.reset", "earliest");
        settings.put("auto.commit.interval.ms", "100");
        settings.put("max.poll.records", "1");
        settings.put("group.protocol", mode.equals("consumer") ? "consumer" : "classic");
        if (!mode.equals("consumer")) {
            settings.put("heartbeat.interval.ms", "300");
            settings.put("session.timeout.ms", "15000");
        }
        if (mode.equals("cooperative")) {
            settings.put("partition.assignment.strategy",
                         CooperativeStickyAssignor.class.getName());
        } else if (mode.equals("static")) {
            settings.put("group.instance.id", "member-" + member);
        }
        var text = new StringDeserializer();
        try (var consumer = new KafkaConsumer<>(settings, text, text)) {
            if (mode.equals("consumer")) {
                consumer.subscribe(List.of("t"), new Listener());
            } else {
                consumer.subscribe(List.of("t"));
            }
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println(member + " " + record.partition() + " " + record.offset());
                    LockSupport.parkNanos(Duration.ofMillis(50).toNanos());
                }
            }
        }
    }

    public static void main(String[] words) {
        for (int member : List.of(0, 1, 2)) {
            new Thread(() -> consume(member, words[0], words[1])).start();
        }
    }
}
