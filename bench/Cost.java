import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The load of cost_load.c with the Java clients. The consumer has a fetch session. */
public final class Cost {
    private static final int VALUE_BYTES = 1000, PAUSE_MS = 3, PARTITION_STEP = 7919;

    private Cost() {}

    private static void mark(String word) throws IOException {
        System.out.println(word);
        if (System.in.read() != '\n') {
            throw new IOException("the benchmark has ended");
        }
    }

    private static void receive(KafkaConsumer<byte[], byte[]> consumer, int count) {
        for (int left = count; left > 0; ) {
            int received = consumer.poll(Duration.ofMinutes(1)).count();
            if (received == 0) {
                throw new IllegalStateException("no record came");
            }
            left -= received;
        }
    }

    public static void main(String[] args) throws IOException, InterruptedException {
        String topic = args[1];
        int partitions = Integer.parseInt(args[2]);
        int warm = Integer.parseInt(args[3]);
        int records = Integer.parseInt(args[4]);
        byte[] value = new byte[VALUE_BYTES];
        Map<String, Object> writing = Map.of("bootstrap.servers", args[0], "linger.ms", 0);
        Map<String, Object> reading = Map.of("bootstrap.servers", args[0]);
        var serializer = new ByteArraySerializer();
        var deserializer = new ByteArrayDeserializer();
        try (var producer = new KafkaProducer<>(writing, serializer, serializer);
                var consumer = new KafkaConsumer<>(reading, deserializer, deserializer)) {
            List<TopicPartition> all =
                    IntStream.range(0, partitions).mapToObj(i -> new TopicPartition(topic, i)).toList();
            consumer.assign(all);
            for (TopicPartition one : all) {
                consumer.seek(one, 0);
                producer.send(new ProducerRecord<>(topic, one.partition(), null, value));
            }
            receive(consumer, partitions);
            for (long i = 0; i < warm + records; i++) {
                if (i == warm) {
                    mark("begin");
                }
                int partition = (int) (i * PARTITION_STEP % partitions);
                producer.send(new ProducerRecord<>(topic, partition, null, value));
                receive(consumer, 1);
                Thread.sleep(i < warm ? 0 : PAUSE_MS);
            }
            mark("end");
        }
    }
}
