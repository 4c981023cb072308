package apps;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.core.KafkaTemplate;

/**
 * A listener with retry and dead-letter topics, which Spring creates. It copies "orders" to
 * "invoices"; a "flaky" order fails once and a "poison" order always.
 */
@EnableAutoConfiguration
public class Retries {
    private final Set<String> seen = ConcurrentHashMap.newKeySet();
    private final KafkaTemplate<Object, Object> template;

    Retries(KafkaTemplate<Object, Object> template) {
        this.template = template;
    }

    public static void main(String[] args) {
        SpringApplication.run(Retries.class, args);
    }

    @RetryableTopic
    @KafkaListener(id = "billing", topics = "orders")
    void bill(String order) {
        if (isPoison(order) || order.startsWith("flaky") && seen.add(order)) {
            throw new IllegalStateException(order);
        }
        template.send("invoices", order);
    }

    /** The file that POISON_CURE names stands for a fix of the application. */
    private static boolean isPoison(String order) {
        String cure = System.getenv("POISON_CURE");
        return order.startsWith("poison") && (cure == null || !new java.io.File(cure).exists());
    }
}
