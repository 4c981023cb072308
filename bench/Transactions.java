import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The load of bench/transactions: producers with default settings that commit back to back.
 *
 * <p>usage: Transactions BROKERS TOPIC PRODUCERS PARTITIONS WARM_SECONDS COUNTED_SECONDS
 *
 * <p>A transaction has one 1 kB record for each of PARTITIONS partitions. The program prints
 * "begin" and "end" around the counted time, then one line of JSON. Any error ends it with status 1.
 */
public final class Transactions extends Thread {
    private static final byte[] VALUE = new byte[1000];
    private static volatile boolean counting;
    private static volatile boolean stopping;

    private final KafkaProducer<byte[], byte[]> producer;
    private final String topic;
    private final int partitions;
    private final List<Long> commitNs = new ArrayList<>();
    private final List<Long> transactionNs = new ArrayList<>();

    private Transactions(String brokers, String topic, int partitions, int number) {
        this.topic = topic;
        this.partitions = partitions;
        producer = new KafkaProducer<>(
                Map.of("bootstrap.servers", brokers, "transactional.id", "bench-" + number),
                new ByteArraySerializer(), new ByteArraySerializer());
        producer.initTransactions();
    }

    @Override
    public void run() {
        while (!stopping) {
            long begun = System.nanoTime();
            producer.beginTransaction();
            for (int i = 0; i < partitions; i++) {
                producer.send(new ProducerRecord<>(topic, i, null, VALUE));
            }
            producer.flush();
            long flushed = System.nanoTime();
            producer.commitTransaction();
            long committed = System.nanoTime();
            if (counting) {
                commitNs.add(committed - flushed);
                transactionNs.add(committed - begun);
            }
        }
        producer.close();
    }

    private static String quantiles(String name, List<Long> ns) {
        Collections.sort(ns);
        return String.format(Locale.ROOT, "\"%s_p50_ms\": %f, \"%s_p99_ms\": %f", name,
                ns.get(ns.size() / 2) / 1e6, name, ns.get(ns.size() * 99 / 100) / 1e6);
    }

    public static void main(String[] args) throws InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        List<Transactions> producers = new ArrayList<>();
        for (int i = 0; i < Integer.parseInt(args[2]); i++) {
            producers.add(new Transactions(args[0], args[1], Integer.parseInt(args[3]), i));
        }
        producers.forEach(Thread::start);
        Thread.sleep(1000 * Long.parseLong(args[4]));
        System.out.println("begin");
        long begun = System.nanoTime();
        counting = true;
        Thread.sleep(1000 * Long.parseLong(args[5]));
        counting = false;
        double seconds = (System.nanoTime() - begun) / 1e9;
        System.out.println("end");
        stopping = true;
        List<Long> commitNs = new ArrayList<>();
        List<Long> transactionNs = new ArrayList<>();
        for (Transactions producer : producers) {
            producer.join();
            commitNs.addAll(producer.commitNs);
            transactionNs.addAll(producer.transactionNs);
        }
        System.out.printf(Locale.ROOT, "{\"transactions\": %d, \"seconds\": %f, %s, %s}%n",
                commitNs.size(), seconds, quantiles("commit", commitNs),
                quantiles("transaction", transactionNs));
    }
}
