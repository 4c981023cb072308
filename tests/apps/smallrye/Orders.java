package apps;

import jakarta.enterprise.context.ApplicationScoped;
import jakarta.enterprise.inject.se.SeContainerInitializer;
import java.io.File;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.eclipse.microprofile.config.ConfigProvider;
import org.eclipse.microprofile.reactive.messaging.Incoming;

/**
 * A consumer on SmallRye Reactive Messaging, the Kafka connector of Quarkus. It fails for a
 * "poison" order until the file exists that POISON_CURE names.
 *
 * <p>usage: Orders BOOTSTRAP FAILURE_STRATEGY
 */
@ApplicationScoped
public class Orders {
    /** Like a class that lacks the producer's last field, it drops all from the semicolon on. */
    public static final class FirstField implements Deserializer<String> {
        @Override
        public String deserialize(String topic, byte[] data) {
            return new String(data).split(";")[0];
        }
    }

    public static void main(String[] args) throws InterruptedException {
        set("connector", "smallrye-kafka");
        set("bootstrap.servers", args[0]);
        set("group.id", "billing");
        set("auto.offset.reset", "earliest");
        set("tracing-enabled", "false");
        set("key.deserializer", StringDeserializer.class.getName());
        set("value.deserializer", FirstField.class.getName());
        set("failure-strategy", args[1]);
        set("delayed-retry-topic.topics", "orders_retry_100");
        set("dead-letter-queue.topic", "orders-dlt");
        set("dead-letter-queue.value.serializer", StringSerializer.class.getName());
        ConfigProvider.getConfig(); // the container expects it to exist
        SeContainerInitializer.newInstance().addBeanClasses(Orders.class).initialize();
        Thread.currentThread().join();
    }

    private static void set(String key, String value) {
        System.setProperty("mp.messaging.incoming.orders." + key, value);
    }

    @Incoming("orders")
    public void bill(String order) {
        if (order.startsWith("poison") && !new File(System.getenv("POISON_CURE")).exists()) {
            throw new IllegalStateException(order);
        }
        System.out.println("billed " + order);
    }
}
