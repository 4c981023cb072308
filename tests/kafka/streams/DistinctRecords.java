package ottla;

import java.lang.reflect.Field;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;

/**
 * Makes a test wait for distinct records, so that a missing one ends in a timeout.
 *
 * The distributed foreign-key join test reads until it has three records and compares them as a
 * set. Streams may emit each result twice, so two partitions can end the wait before the third
 * has committed.
 */
public final class DistinctRecords<K, V> implements ConsumerInterceptor<K, V> {
    private final Set<List<Object>> seen = new HashSet<>();

    public static void installIfNeeded(Class<?> test) throws ReflectiveOperationException {
        if (!test.getSimpleName().equals("KTableKTableForeignKeyJoinDistributedTest")) return;
        Field config = test.getDeclaredField("CONSUMER_CONFIG");
        config.setAccessible(true);
        ((Properties) config.get(null)).put("interceptor.classes", DistinctRecords.class.getName());
    }

    @Override
    public ConsumerRecords<K, V> onConsume(ConsumerRecords<K, V> records) {
        Map<TopicPartition, List<ConsumerRecord<K, V>>> kept = new HashMap<>();
        for (TopicPartition partition : records.partitions()) {
            for (ConsumerRecord<K, V> record : records.records(partition)) {
                if (seen.add(Arrays.asList(record.key(), record.value()))) {
                    kept.computeIfAbsent(partition, unused -> new ArrayList<>()).add(record);
                }
            }
        }
        System.out.printf("polled %d records, %d distinct so far%n", records.count(), seen.size());
        return new ConsumerRecords<>(kept);
    }

    @Override
    public void onCommit(Map<TopicPartition, OffsetAndMetadata> offsets) {}

    @Override
    public void configure(Map<String, ?> configs) {}

    @Override
    public void close() {}
}
