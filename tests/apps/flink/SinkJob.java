import java.util.concurrent.atomic.AtomicInteger;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * A Flink job that writes the numbers below COUNT to the topic "output" exactly once. It fails
 * twice, each time some records after a checkpoint, and recovers from that checkpoint.
 *
 * <p>usage: SinkJob BOOTSTRAP COUNT
 */
public final class SinkJob implements MapFunction<Long, String>, CheckpointListener {
    private static final AtomicInteger FAILURES = new AtomicInteger();
    private boolean hasCheckpoint;
    private int recordsAfterCheckpoint;

    @Override
    public void notifyCheckpointComplete(long id) {
        hasCheckpoint = true;
    }

    @Override
    public String map(Long number) throws InterruptedException {
        if (FAILURES.get() < 2) {
            Thread.sleep(5); // the job must outlast its checkpoints
            if (hasCheckpoint && ++recordsAfterCheckpoint == 20) {
                FAILURES.incrementAndGet();
                throw new IllegalStateException("injected failure");
            }
        }
        return number.toString();
    }

    public static void main(String[] args) throws Exception {
        Configuration settings = new Configuration();
        settings.setString("rest.bind-address", "127.0.0.1");
        var environment = StreamExecutionEnvironment.createLocalEnvironment(1, settings);
        environment.enableCheckpointing(500);
        KafkaSink<String> sink = KafkaSink.<String>builder()
                .setBootstrapServers(args[0])
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
                .setTransactionalIdPrefix("job")
                // Flink's default of an hour is above the broker's transaction.max.timeout.ms.
                .setProperty("transaction.timeout.ms", "900000")
                .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder()
                        .setTopic("output")
                        .setValueSerializationSchema(new SimpleStringSchema())
                        .build())
                .build();
        environment.fromSequence(0, Long.parseLong(args[1]) - 1).map(new SinkJob()).sinkTo(sink);
        environment.execute();
        System.out.println("failures " + FAILURES.get());
        System.exit(0);
    }
}
