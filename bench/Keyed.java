import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The load of the scenario keyed-200: one producer with default settings that sends 1 kB records
 * with random keys as fast as it can.
 *
 * <p>usage: Keyed BROKERS TOPIC WARM_SECONDS COUNTED_SECONDS
 *
 * <p>The program prints "begin" and "end" around the counted time, then one line of JSON. It counts
 * acknowledged records, and the bytes of their keys and values. Any error ends it with status 1.
 */
public final class Keyed extends Thread {
    private static final int KEYS = 100_000, KEY_BYTES = 13, VALUES = 1024, VALUE_BYTES = 1000;

    private final AtomicLong acknowledged = new AtomicLong();
    private final byte[][] keys = new byte[KEYS][];
    private final byte[][] values = new byte[VALUES][VALUE_BYTES];
    private final Random random = new Random(1);
    private final KafkaProducer<byte[], byte[]> producer;
    private final String topic;
    private volatile boolean stopping;

    private Keyed(String brokers, String topic) {
        this.topic = topic;
        for (int i = 0; i < KEYS; i++) {
            keys[i] = ("user-" + (10_000_000 + i)).getBytes(StandardCharsets.US_ASCII);
        }
        for (byte[] value : values) {
            random.nextBytes(value);
        }
        producer = new KafkaProducer<>(Map.of("bootstrap.servers", brokers),
                new ByteArraySerializer(), new ByteArraySerializer());
        producer.partitionsFor(topic);
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    private static double cpuSeconds() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos() / 1e9;
    }

    @Override
    public void run() {
        Callback count = (metadata, error) -> {
            if (error != null) {
                fail(error);
            }
            acknowledged.incrementAndGet();
        };
        for (int i = 0; !stopping; i = (i + 1) % VALUES) {
            producer.send(new ProducerRecord<>(topic, keys[random.nextInt(KEYS)], values[i]), count);
        }
        producer.close();
    }

    public static void main(String[] args) throws InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        Keyed sender = new Keyed(args[0], args[1]);
        sender.start();
        Thread.sleep(1000 * Long.parseLong(args[2]));
        double cpuBefore = cpuSeconds();
        System.out.println("begin");
        long begun = System.nanoTime();
        long before = sender.acknowledged.get();
        Thread.sleep(1000 * Long.parseLong(args[3]));
        long records = sender.acknowledged.get() - before;
        double seconds = (System.nanoTime() - begun) / 1e9;
        System.out.println("end");
        double cpu = cpuSeconds() - cpuBefore;
        sender.stopping = true;
        sender.join();
        long size = KEY_BYTES + VALUE_BYTES;
        System.out.printf(Locale.ROOT, "{\"records\": %d, \"bytes\": %d, \"all_bytes\": %d, "
                + "\"seconds\": %f, \"client_cpu_s\": %f}%n",
                records, records * size, sender.acknowledged.get() * size, seconds, cpu);
    }
}
