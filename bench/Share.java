import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The load of bench/share.
 *
 * <p>usage: Share BROKERS TOPIC RECORDS fills the topic with 1 kB records.
 *
 * <p>usage: Share BROKERS TOPIC RECORDS CONSUMERS MAX_POLL_RECORDS ACQUIRE_MODE accepts so many
 * records in a new share group. It prints "begin" after the first tenth and "end" after the last
 * record, then one line of JSON. Any error ends it with status 1.
 */
public final class Share {
    private static final AtomicLong COUNT = new AtomicLong();
    private static volatile boolean stopping;

    private static void fill(String brokers, String topic, long records) {
        var bytes = new ByteArraySerializer();
        Map<String, Object> config = Map.of("bootstrap.servers", brokers);
        var record = new ProducerRecord<byte[], byte[]>(topic, new byte[1000]);
        try (var producer = new KafkaProducer<>(config, bytes, bytes)) {
            for (long i = 0; i < records; i++) {
                producer.send(record, (metadata, error) -> exitOn(error));
            }
        }
    }

    private static void exitOn(Throwable error) {
        if (error != null) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    private static String newGroup(String brokers) throws Exception {
        String group = "bench-" + System.nanoTime();
        var earliest = new ConfigEntry("share.auto.offset.reset", "earliest");
        try (var admin = Admin.create(Map.of("bootstrap.servers", brokers))) {
            admin.incrementalAlterConfigs(Map.of(
                new ConfigResource(ConfigResource.Type.GROUP, group),
                List.of(new AlterConfigOp(earliest, AlterConfigOp.OpType.SET)))).all().get();
        }
        return group;
    }

    private static void consume(Map<String, Object> config, String topic) {
        var bytes = new ByteArrayDeserializer();
        try (var consumer = new KafkaShareConsumer<>(config, bytes, bytes)) {
            consumer.setAcknowledgementCommitCallback((offsets, error) -> exitOn(error));
            consumer.subscribe(List.of(topic));
            while (!stopping) {
                COUNT.addAndGet(consumer.poll(Duration.ofMillis(100)).count());
            }
        }
    }

    private static long await(long records, String word) throws InterruptedException {
        while (COUNT.get() < records) {
            Thread.sleep(2);
        }
        System.out.println(word);
        return COUNT.get();
    }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> exitOn(error));
        long records = Long.parseLong(args[2]);
        if (args.length == 3) {
            fill(args[0], args[1], records);
            return;
        }
        Map<String, Object> config = new HashMap<>(Map.of(
            "bootstrap.servers", args[0], "group.id", newGroup(args[0]),
            "max.poll.records", args[4], "share.acquire.mode", args[5]));
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < Integer.parseInt(args[3]); i++) {
            threads.add(new Thread(() -> consume(config, args[1])));
            threads.get(i).start();
        }
        long first = await(records / 10, "begin");
        long beginNs = System.nanoTime();
        long last = await(records, "end");
        double seconds = (System.nanoTime() - beginNs) / 1e9;
        stopping = true;
        for (Thread thread : threads) {
            thread.join();
        }
        System.out.printf(Locale.ROOT, "{\"records\": %d, \"seconds\": %f}%n", last - first, seconds);
    }
}
