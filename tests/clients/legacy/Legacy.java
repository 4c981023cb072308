import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Client scenarios in the API of kafka-clients 0.10.0. Topics are auto-created with 4 partitions.
 *
 * <p>usage: java Legacy BOOTSTRAP SCENARIO TAG [CODEC]
 */
public final class Legacy {
    private static final int BIG = 10 * 1000 * 1000;
    private static final long BASE_TIME = System.currentTimeMillis() - 3600000; // within retention
    private static String bootstrap;
    private static String topic;

    private Legacy() {}

    private static void same(Object got, Object want) {
        if (!want.equals(got)) throw new AssertionError(got + ", want " + want);
    }

    private static void until(String what, Callable<Boolean> state) throws Exception {
        long end = System.nanoTime() + 60_000_000_000L;
        while (!state.call()) {
            if (System.nanoTime() > end) throw new AssertionError("not in time: " + what);
            Thread.sleep(10);
        }
    }

    private static Map<String, Object> config(Object... pairs) {
        Map<String, Object> map = new HashMap<>(Map.of("bootstrap.servers", bootstrap));
        for (int i = 0; i < pairs.length; i += 2) map.put((String) pairs[i], pairs[i + 1]);
        return map;
    }

    private static List<String> numbered(int from, int to) {
        return IntStream.range(from, to).mapToObj(i -> ("v" + i + "-").repeat(20)).toList();
    }

    /** Record i gets the time BASE_TIME + 1000 * i, and a key if it has no value. */
    private static void send(String codec, int partition, List<String> values) throws Exception {
        Map<String, Object> settings = config("acks", "all", "linger.ms", 20,
            "compression.type", codec, "max.request.size", 2 * BIG);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            List<Future<RecordMetadata>> sent = new ArrayList<>();
            for (String value : values) {
                sent.add(producer.send(new ProducerRecord<>(topic, partition,
                    BASE_TIME + 1000L * sent.size(), value == null ? "key" : null, value)));
            }
            for (int i = 0; i < sent.size(); i++) same(sent.get(i).get().offset(), (long) i);
        }
    }

    private static KafkaConsumer<String, String> subscriber() {
        Map<String, Object> settings = config("group.id", topic, "auto.offset.reset", "earliest",
            "enable.auto.commit", false, "heartbeat.interval.ms", 300,
            "max.partition.fetch.bytes", 2 * BIG);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    /** Reads in the group, and commits behind the last of the records. */
    private static List<ConsumerRecord<String, String>> take(int count) throws Exception {
        List<ConsumerRecord<String, String>> got = new ArrayList<>();
        try (var consumer = subscriber()) {
            until(count + " records", () -> {
                consumer.poll(100).forEach(got::add);
                return got.size() >= count;
            });
            var last = got.get(count - 1);
            consumer.commitSync(Map.of(new TopicPartition(topic, last.partition()),
                new OffsetAndMetadata(last.offset() + 1)));
        }
        return got.subList(0, count);
    }

    private static void roundTrip(String codec, List<String> values) throws Exception {
        send(codec, 0, values);
        var got = take(values.size());
        for (int i = 0; i < values.size(); i++) {
            var record = got.get(i);
            String key = values.get(i) == null ? "key" : null;
            same(Arrays.asList(record.offset(), record.timestamp(), record.key(), record.value()),
                Arrays.asList((long) i, BASE_TIME + 1000L * i, key, values.get(i)));
        }
    }

    private static List<String> values(List<ConsumerRecord<String, String>> records) {
        return records.stream().map(ConsumerRecord::value).toList();
    }

    /** A group member on a thread of its own, because poll blocks during a rebalance. */
    private static final class Member extends Thread {
        final AtomicInteger owned = new AtomicInteger();
        final AtomicInteger seen = new AtomicInteger();
        final AtomicBoolean leaves = new AtomicBoolean();

        @Override
        public void run() {
            try (var consumer = subscriber()) {
                while (!leaves.get()) {
                    seen.addAndGet(consumer.poll(100).count());
                    owned.set(consumer.assignment().size());
                }
            }
        }
    }

    private static void rebalance() throws Exception {
        send("none", 0, numbered(0, 1));
        Member first = new Member();
        Member second = new Member();
        first.start();
        until("the first owns all", () -> first.owned.get() == 4);
        second.start();
        until("each owns half", () -> first.owned.get() == 2 && second.owned.get() == 2);
        for (int partition = 1; partition < 4; partition++) send("none", partition, numbered(0, 10));
        until("each reads", () -> first.seen.get() >= 10 && second.seen.get() >= 10);
        second.leaves.set(true);
        until("the first owns all again", () -> first.owned.get() == 4);
    }

    /** By reflection: 0.10.1 added offsetsForTimes. */
    private static void offsetsByTime() throws Exception {
        send("gzip", 0, numbered(0, 10));
        var partition = new TopicPartition(topic, 0);
        try (var consumer = subscriber()) {
            Object found = KafkaConsumer.class.getMethod("offsetsForTimes", Map.class)
                .invoke(consumer, Map.of(partition, BASE_TIME + 4001));
            Object at = ((Map<?, ?>) found).get(partition);
            same(at.getClass().getMethod("offset").invoke(at), 5L);
        }
    }

    public static void main(String[] args) {
        bootstrap = args[0];
        topic = args[2];
        try {
            switch (args[1]) {
                case "produce_consume" -> roundTrip("none", numbered(0, 300));
                case "compression" -> roundTrip(args[3], numbered(0, 2000));
                case "sizes" -> roundTrip("none", List.of("x", "y".repeat(BIG), "z"));
                case "nulls" -> roundTrip("none", Arrays.asList("v", null, ""));
                case "offsets_by_time" -> offsetsByTime();
                case "rebalance" -> rebalance();
                case "committed_write" -> {
                    send("snappy", 0, numbered(0, 20));
                    same(values(take(7)), numbered(0, 7));
                }
                case "committed_read" -> same(values(take(13)), numbered(7, 20));
                default -> throw new AssertionError("no such scenario: " + args[1]);
            }
        } catch (Exception | AssertionError error) {
            error.printStackTrace(System.out);
            System.out.println(error);
            System.exit(1);
        }
        System.out.println("ok");
        System.exit(0);
    }
}
