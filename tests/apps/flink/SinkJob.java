import java.util.Arrays;
import java.util.Properties;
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
 * twice, each time some records after so many checkpoints, and recovers from the last one.
 *
 * <p>usage: SinkJob BOOTSTRAP COUNT CHECKPOINTS
 */
public final class SinkJob implements MapFunction<Long, String>, CheckpointListener {
    private static final AtomicInteger FAILURES = new AtomicInteger();
    private int checkpointsLeft;
    private int recordsAfterCheckpoint;

    private SinkJob(int checkpoints) {
        checkpointsLeft = checkpoints;
    }

    @Override
    public void notifyCheckpointComplete(long id) {
        checkpointsLeft--;
    }

    @Override
    public String map(Long number) throws InterruptedException {
        if (FAILURES.get() < 2) {
            Thread.sleep(5); // the job must outlast its checkpoints
            if (checkpointsLeft <= 0 && ++recordsAfterCheckpoint == 20) {
                FAILURES.incrementAndGet();
                throw new IllegalStateException("injected failure");
            }
        }
        return number.toString();
    }

    public static void main(String[] args) throws Exception {
        Configuration settings = new Configuration();
        settings.setString("rest.bind-address", "127.0.0.1");
        // Without it, Flink 1.14 does not commit the last records.
        settings.setString("execution.checkpointing.checkpoints-after-tasks-finish.enabled", "true");
        var environment = StreamExecutionEnvironment.createLocalEnvironment(1, settings);
        environment.enableCheckpointing(500);
        Properties producer = new Properties();
        // Flink's default of an hour is above the broker's transaction.max.timeout.ms.
        producer.setProperty("transaction.timeout.ms", "900000");
        var sink = KafkaSink.<String>builder()
                .setBootstrapServers(args[0])
                .setTransactionalIdPrefix("job")
                .setKafkaProducerConfig(producer)
                .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder()
                        .setTopic("output")
                        .setValueSerializationSchema(new SimpleStringSchema())
                        .build());
        // Flink 1.14 spells the name otherwise.
        Arrays.stream(sink.getClass().getMethods())
                .filter(method -> method.getName().matches("setDelivery?Guarantee"))
                .findFirst().orElseThrow().invoke(sink, DeliveryGuarantee.EXACTLY_ONCE);
        SinkJob job = new SinkJob(Integer.parseInt(args[2]));
        environment.fromSequence(0, Long.parseLong(args[1]) - 1).map(job).sinkTo(sink.build());
        environment.execute();
        System.out.println("failures " + FAILURES.get());
        System.exit(0);
    }
}
