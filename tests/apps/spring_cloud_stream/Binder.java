package apps;

import java.util.function.Function;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;

/** A function between two topics that the binder provisions. It fails for a "poison" order. */
@EnableAutoConfiguration
public class Binder {
    public static void main(String[] args) {
        SpringApplication.run(Binder.class, args);
    }

    @Bean
    Function<String, String> bill() {
        return order -> {
            if (isPoison(order)) throw new IllegalStateException(order);
            return order.toUpperCase();
        };
    }

    /** The file that POISON_CURE names stands for a fix of the application. */
    private static boolean isPoison(String order) {
        String cure = System.getenv("POISON_CURE");
        return order.startsWith("poison") && (cure == null || !new java.io.File(cure).exists());
    }
}
