import java.io.File;
import java.util.Properties;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.DefaultProductionExceptionHandler;
import org.apache.kafka.streams.errors.ErrorHandlerContext;
import org.apache.kafka.streams.errors.LogAndContinueProcessingExceptionHandler;

/**
 * Copies "orders" to "invoices". A "poison" order goes to "orders-dlt" (KIP-1034), until the file
 * exists that POISON_CURE names.
 *
 * <p>usage: Billing BOOTSTRAP STATE_DIR
 */
public final class Billing {
    /** Writes Kafka's own dead letter for an invoice that cannot be sent, and goes on. */
    public static final class ContinueAfterSend extends DefaultProductionExceptionHandler {
        @Override
        public Response handleError(
                ErrorHandlerContext context, ProducerRecord<byte[], byte[]> record, Exception error) {
            return Response.resume(super.handleError(context, record, error).deadLetterQueueRecords());
        }
    }

    public static void main(String[] args) {
        Properties settings = new Properties();
        settings.put("application.id", "billing");
        settings.put("bootstrap.servers", args[0]);
        settings.put("state.dir", args[1]);
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("errors.dead.letter.queue.topic.name", "orders-dlt");
        settings.put("processing.exception.handler", LogAndContinueProcessingExceptionHandler.class);
        settings.put("production.exception.handler", ContinueAfterSend.class);
        settings.put("producer.max.request.size", 100000);

        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("orders").peek((key, order) -> {
            if (order.startsWith("poison") && !new File(System.getenv("POISON_CURE")).exists()) {
                throw new IllegalStateException(order);
            }
        }).to("invoices");
        new KafkaStreams(builder.build(), settings).start();
    }
}
