import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A share consumer with default settings. tests/lib/share_workers.py describes its jobs. */
public final class DefaultWorker {
    public static void main(String[] args) throws InterruptedException {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "group.id", args[1]);
        var text = new StringDeserializer();
        var consumer = new KafkaShareConsumer<>(config, text, text);
        consumer.subscribe(List.of(args).subList(2, args.length));
        while (true) {
            for (var job : consumer.poll(Duration.ofSeconds(1))) {
                String name = " java " + job.key() + " " + job.offset() + "\n";
                System.out.print("begin" + name);
                if (job.value().equals("crash")) {
                    Thread.sleep(300);
                    Runtime.getRuntime().halt(3);
                }
                Thread.sleep(Integer.parseInt(job.value()));
                System.out.print("end" + name);
            }
        }
    }
}
