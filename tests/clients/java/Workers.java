import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Share consumers for test_share_order.py, which describes the arguments and the output. */
public final class Workers {
    private static void work(List<String> brokers, Random random) {
        Map<String, Object> config = Map.of("bootstrap.servers", brokers, "group.id", "workers",
            "share.acknowledgement.mode", "explicit", "max.poll.records", 3);
        var text = new StringDeserializer();
        var consumer = new KafkaShareConsumer<>(config, text, text);
        consumer.subscribe(List.of("jobs"));
        while (true) {
            for (var job : consumer.poll(Duration.ofSeconds(1))) {
                LockSupport.parkNanos(random.nextInt(20_000_000));
                if (random.nextInt(10) == 0) {
                    consumer.acknowledge(job, AcknowledgeType.RELEASE);
                    continue;
                }
                System.out.print("java " + job.key() + " " + job.offset() + "\n");
                consumer.acknowledge(job, AcknowledgeType.ACCEPT);
            }
        }
    }

    public static void main(String[] args) {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        for (int i = 0; i < Integer.parseInt(args[0]); i++) {
            var random = new Random(Long.parseLong(args[1]) + i);
            new Thread(() -> work(List.of(args).subList(2, args.length), random)).start();
        }
    }
}
