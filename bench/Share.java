import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The load of bench/share.
 *
 * <p>usage: Share BROKERS TOPIC RECORDS KEYS fills the topic with 1 kB records, whose keys are drawn
 * from so many; 0 is none.
 *
 * <p>usage: Share BROKERS TOPIC RECORDS CONSUMERS MAX_POLL_RECORDS ACQUIRE_MODE JOB_MS KIND accepts
 * so many records in a new group. KIND is ordered, unordered or consumer_group. It prints "begin"
 * after the first tenth and "end" after the last record, then one line of JSON. Any error ends it
 * with status 1.
 */
public final class Share {
    private static final AtomicLong COUNT = new AtomicLong();
    private static final AtomicLong DELIVERED_BYTES = new AtomicLong();
    private static final AtomicLong RECEIVED_BYTES = new AtomicLong();
    private static long jobNs;
    private static volatile boolean stopping;

    private static void fill(String brokers, String topic, long records, int keys) {
        var bytes = new ByteArraySerializer();
        Map<String, Object> config = Map.of("bootstrap.servers", brokers);
        var random = new Random(1);
        var value = new byte[1000];
        try (var producer = new KafkaProducer<>(config, bytes, bytes)) {
            for (long i = 0; i < records; i++) {
                byte[] key = keys > 0 ? ("key-" + random.nextInt(keys)).getBytes() : null;
                var record = new ProducerRecord<>(topic, key, value);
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

    private static String newGroup(String brokers, boolean isOrdered) throws Exception {
        String group = "bench-" + System.nanoTime();
        List<ConfigEntry> entries = new ArrayList<>();
        entries.add(new ConfigEntry("share.auto.offset.reset", "earliest"));
        if (isOrdered) {
            entries.add(new ConfigEntry("ottla.share.order", "key"));
        }
        var changes = entries.stream().map(one -> new AlterConfigOp(one, AlterConfigOp.OpType.SET));
        try (var admin = Admin.create(Map.of("bootstrap.servers", brokers))) {
            admin.incrementalAlterConfigs(Map.of(
                new ConfigResource(ConfigResource.Type.GROUP, group),
                changes.toList())).all().get();
        }
        return group;
    }

    private static void work(ConsumerRecords<byte[], byte[]> records) {
        long bytes = 0;
        for (var record : records) {
            bytes += Math.max(record.serializedKeySize(), 0) + record.serializedValueSize();
            LockSupport.parkNanos(jobNs);
        }
        DELIVERED_BYTES.addAndGet(bytes);
        COUNT.addAndGet(records.count());
    }

    private static void countReceived(Map<MetricName, ? extends Metric> metrics) {
        metrics.forEach((name, metric) -> {
            if (name.name().equals("incoming-byte-total") && !name.tags().containsKey("node-id")) {
                RECEIVED_BYTES.addAndGet(((Number) metric.metricValue()).longValue());
            }
        });
    }

    private static void consumeInGroup(Map<String, Object> shared, String topic) {
        Map<String, Object> config = new HashMap<>(shared);
        config.remove("share.acquire.mode");
        config.putAll(Map.of("auto.offset.reset", "earliest", "group.protocol", "consumer"));
        var bytes = new ByteArrayDeserializer();
        try (var consumer = new KafkaConsumer<>(config, bytes, bytes)) {
            consumer.subscribe(List.of(topic));
            while (!stopping) {
                work(consumer.poll(Duration.ofMillis(100)));
            }
            countReceived(consumer.metrics());
        }
    }

    private static void consume(Map<String, Object> config, String topic) {
        var bytes = new ByteArrayDeserializer();
        try (var consumer = new KafkaShareConsumer<>(config, bytes, bytes)) {
            consumer.setAcknowledgementCommitCallback((offsets, error) -> exitOn(error));
            consumer.subscribe(List.of(topic));
            while (!stopping) {
                work(consumer.poll(Duration.ofMillis(100)));
            }
            countReceived(consumer.metrics());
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
        if (args.length == 4) {
            fill(args[0], args[1], records, Integer.parseInt(args[3]));
            return;
        }
        jobNs = Long.parseLong(args[6]) * 1_000_000;
        Map<String, Object> config = new HashMap<>(Map.of(
            "bootstrap.servers", args[0], "group.id", newGroup(args[0], args[7].equals("ordered")),
            "max.poll.records", args[4], "share.acquire.mode", args[5]));
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < Integer.parseInt(args[3]); i++) {
            threads.add(new Thread(args[7].equals("consumer_group")
                ? () -> consumeInGroup(config, args[1]) : () -> consume(config, args[1])));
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
        System.out.printf(Locale.ROOT, "{\"records\": %d, \"seconds\": %f, \"sent\": %f}%n",
            last - first, seconds, (double) RECEIVED_BYTES.get() / DELIVERED_BYTES.get());
    }
}
