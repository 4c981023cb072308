import java.util.Properties;
import org.apache.flink.connector.kafka.sink.internal.FlinkKafkaInternalProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The two phases of Flink's sink, each in its own process, with the connector's producer.
 *
 * <p>usage: SavedTransaction BOOTSTRAP write VALUE.. | BOOTSTRAP commit PRODUCER_ID EPOCH
 */
public final class SavedTransaction {
    public static void main(String[] args) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", args[0]);
        settings.put("key.serializer", StringSerializer.class.getName());
        settings.put("value.serializer", StringSerializer.class.getName());
        settings.put("transaction.timeout.ms", "900000");
        var producer = new FlinkKafkaInternalProducer<String, String>(settings, "sink-0-1");
        if (args[1].equals("write")) {
            producer.initTransactions();
            producer.beginTransaction();
            for (int i = 2; i < args.length; i++) {
                producer.send(new ProducerRecord<>("output", i % 3, null, args[i]));
            }
            producer.flush();
            System.out.println("saved " + producer.getProducerId() + " " + producer.getEpoch());
        } else {
            producer.resumeTransaction(Long.parseLong(args[2]), Short.parseShort(args[3]));
            try {
                producer.commitTransaction();
                System.out.println("outcome committed");
            } catch (KafkaException error) {
                System.out.println("outcome " + error.getClass().getSimpleName());
            }
        }
        Runtime.getRuntime().halt(0); // close() would abort the open transaction
    }
}
