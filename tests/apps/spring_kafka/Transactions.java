package apps;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.AfterRollbackProcessor;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.util.backoff.FixedBackOff;

/**
 * A listener that copies "orders" to "invoices" in container-managed transactions. A "flaky" order
 * fails once and a "poison" order three times, each time after its invoice was sent.
 */
@EnableAutoConfiguration
public class Transactions {
    private final Set<String> seen = ConcurrentHashMap.newKeySet();
    private final KafkaTemplate<Object, Object> template;

    Transactions(KafkaTemplate<Object, Object> template) {
        this.template = template;
    }

    public static void main(String[] args) {
        SpringApplication.run(Transactions.class, args);
    }

    @Bean
    static AfterRollbackProcessor<Object, Object> deadLetters(
            KafkaTemplate<Object, Object> template) {
        return new DefaultAfterRollbackProcessor<>(new DeadLetterPublishingRecoverer(template),
                new FixedBackOff(0, 2), template, true);
    }

    @KafkaListener(id = "billing", topics = "orders")
    void bill(String order) {
        template.send("invoices", order).join();
        if (isPoison(order) || order.startsWith("flaky") && seen.add(order)) {
            throw new IllegalStateException(order);
        }
    }

    /** The file that POISON_CURE names stands for a fix of the application. */
    private static boolean isPoison(String order) {
        String cure = System.getenv("POISON_CURE");
        return order.startsWith("poison") && (cure == null || !new java.io.File(cure).exists());
    }
}
