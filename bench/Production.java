import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The load of bench/production: four producers of keyed 1 kB records at a fixed rate, and a group of
 * four consumers.
 *
 * <p>usage: Production TOPIC [KEY=VALUE..], with the properties of all clients
 *
 * <p>Each line "RATE WARM_SECONDS COUNTED_SECONDS" of standard input is a step. The program prints
 * "begin" and "end" around its counted time, and a line of JSON when its records are consumed. A
 * latency counts from the time at which the record was due. A record that an overloaded producer
 * has not sent by the end counts with its delay so far. Any error ends the program with status 1.
 */
public final class Production {
    private static final int CLIENTS = 4, KEYS = 100_000, VALUES = 1024, VALUE_BYTES = 1000;
    private static final long SECOND_NS = 1_000_000_000L, DRAIN_NS = 30 * SECOND_NS;

    /** Each bucket is 1 % wider than the one before, from a microsecond on. */
    private static final class Histogram {
        private static final double STEP = Math.log(1.01);
        private final AtomicLongArray counts = new AtomicLongArray(2400);

        void add(long nanos) {
            counts.incrementAndGet((int) (Math.log(Math.max(nanos, 1000) / 1e3) / STEP));
        }

        double quantileMs(double share) {
            long total = 0;
            for (int i = 0; i < counts.length(); i++) {
                total += counts.get(i);
            }
            int bucket = 0;
            for (long seen = counts.get(0); seen < share * total; seen += counts.get(bucket)) {
                bucket++;
            }
            return Math.exp((bucket + 1) * STEP) / 1e3;
        }

        String json(String name) {
            return String.format(Locale.ROOT,
                    "\"%1$s_p50_ms\": %2$f, \"%1$s_p99_ms\": %3$f, \"%1$s_p999_ms\": %4$f, "
                            + "\"%1$s_max_ms\": %5$f",
                    name, quantileMs(0.5), quantileMs(0.99), quantileMs(0.999), quantileMs(1));
        }
    }

    private static final class Step {
        final double rate;
        final long startNs = System.nanoTime(), beginNs, endNs;
        final Histogram publish = new Histogram(), endToEnd = new Histogram();
        final AtomicLong acknowledged = new AtomicLong(), consumed = new AtomicLong();

        Step(String[] words) {
            rate = Double.parseDouble(words[0]);
            beginNs = startNs + (long) (Double.parseDouble(words[1]) * SECOND_NS);
            endNs = beginNs + (long) (Double.parseDouble(words[2]) * SECOND_NS);
        }

        void note(Histogram histogram, long dueNs) {
            if (dueNs >= beginNs) {
                histogram.add(System.nanoTime() - dueNs);
            }
        }
    }

    private final String topic;
    private final Map<String, Object> properties;
    private final byte[][] keys = new byte[KEYS][];
    private final byte[][] values = new byte[VALUES][VALUE_BYTES];
    private final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
    private final AtomicIntegerArray assigned = new AtomicIntegerArray(CLIENTS);
    private final Map<TopicPartition, OffsetSpec> logStarts = new HashMap<>();
    private final Admin admin;
    private volatile Step step;

    /** Half of a value is random and half is zeros, so it compresses to about a half. */
    private Production(String topic, Map<String, Object> properties) {
        this.topic = topic;
        this.properties = properties;
        Random random = new Random(1);
        for (int i = 0; i < KEYS; i++) {
            keys[i] = ("user-" + (10_000_000 + i)).getBytes(StandardCharsets.US_ASCII);
        }
        for (byte[] value : values) {
            byte[] half = new byte[VALUE_BYTES / 2];
            random.nextBytes(half);
            System.arraycopy(half, 0, value, 0, half.length);
        }
        for (int i = 0; i < CLIENTS; i++) {
            producers.add(new KafkaProducer<>(properties, new ByteArraySerializer(),
                    new ByteArraySerializer()));
            producers.get(i).partitionsFor(topic).forEach(one ->
                    logStarts.put(new TopicPartition(topic, one.partition()), OffsetSpec.earliest()));
        }
        admin = Admin.create(properties);
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    private static void waitUntil(long dueNs) {
        for (long now = System.nanoTime(); now < dueNs; now = System.nanoTime()) {
            LockSupport.parkNanos(dueNs - now);
        }
    }

    private static double cpuSeconds() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos() / 1e9;
    }

    private void consume(int number) {
        var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(),
                new ByteArrayDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(500))) {
                Step current = step;
                long dueNs = ByteBuffer.wrap(record.value()).getLong();
                if (dueNs >= current.startNs) {
                    current.note(current.endToEnd, dueNs);
                    current.consumed.incrementAndGet();
                }
            }
            assigned.set(number, consumer.assignment().size());
        }
    }

    private void formGroup() throws InterruptedException {
        for (int i = 0; i < CLIENTS; i++) {
            int number = i;
            new Thread(() -> consume(number)).start();
        }
        long deadlineNs = System.nanoTime() + 4 * DRAIN_NS;
        for (int total = 0, members = 0; total != logStarts.size() || members < CLIENTS; ) {
            if (System.nanoTime() > deadlineNs) {
                throw new IllegalStateException("the group has not formed: " + assigned);
            }
            Thread.sleep(50);
            total = members = 0;
            for (int i = 0; i < CLIENTS; i++) {
                total += assigned.get(i);
                members += assigned.get(i) > 0 ? 1 : 0;
            }
        }
    }

    private void produce(int number, Step current) {
        KafkaProducer<byte[], byte[]> producer = producers.get(number);
        Random random = new Random(current.startNs + number);
        for (long n = number; ; n += CLIENTS) {
            long dueNs = current.startNs + (long) (n * (SECOND_NS / current.rate));
            if (dueNs >= current.endNs) {
                break;
            }
            waitUntil(dueNs);
            if (System.nanoTime() > current.endNs + SECOND_NS) {
                current.note(current.publish, dueNs);
                current.note(current.endToEnd, dueNs);
                continue;
            }
            byte[] value = values[random.nextInt(VALUES)].clone();
            ByteBuffer.wrap(value).putLong(dueNs);
            producer.send(new ProducerRecord<>(topic, keys[random.nextInt(KEYS)], value),
                    (metadata, error) -> {
                        if (error != null) {
                            fail(error);
                        }
                        current.note(current.publish, dueNs);
                        current.acknowledged.incrementAndGet();
                    });
        }
    }

    /** Returns the acknowledged records that no consumer has got. */
    private long drain(Step current) throws InterruptedException {
        producers.forEach(KafkaProducer::flush);
        long seen = -1;
        long progressNs = 0;
        while (current.consumed.get() < current.acknowledged.get()
                && (current.consumed.get() > seen || System.nanoTime() - progressNs < DRAIN_NS)) {
            if (current.consumed.get() > seen) {
                seen = current.consumed.get();
                progressNs = System.nanoTime();
            }
            Thread.sleep(10);
        }
        return Math.max(0, current.acknowledged.get() - current.consumed.get());
    }

    private void run(Step current) throws Exception {
        List<Thread> threads = new ArrayList<>();
        step = current;
        for (int i = 0; i < CLIENTS; i++) {
            int number = i;
            threads.add(new Thread(() -> produce(number, current)));
            threads.get(i).start();
        }
        waitUntil(current.beginNs);
        System.out.println("begin");
        double cpu = -cpuSeconds();
        long records = -current.acknowledged.get();
        waitUntil(current.endNs);
        records += current.acknowledged.get();
        cpu += cpuSeconds();
        System.out.println("end");
        for (Thread thread : threads) {
            thread.join();
        }
        long missing = drain(current);
        long deleted = admin.listOffsets(logStarts).all().get().values().stream()
                .mapToLong(start -> start.offset()).sum();
        System.out.printf(Locale.ROOT, "{\"records\": %d, \"all_bytes\": %d, \"missing\": %d, "
                + "\"deleted\": %d, \"client_cpu_s\": %f, %s, %s}%n", records,
                current.acknowledged.get() * (keys[0].length + VALUE_BYTES), missing, deleted, cpu,
                current.publish.json("publish"), current.endToEnd.json("end_to_end"));
    }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        Map<String, Object> properties = new HashMap<>(
                Map.of("acks", "all", "group.id", "production", "auto.offset.reset", "earliest"));
        for (int i = 1; i < args.length; i++) {
            String[] pair = args[i].split("=", 2);
            properties.put(pair[0], pair[1]);
        }
        Production load = new Production(args[0], properties);
        load.formGroup();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            load.run(new Step(line.split(" ")));
        }
        Runtime.getRuntime().halt(0);
    }
}
