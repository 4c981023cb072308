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
            if (order.startsWith("poison")) throw new IllegalStateException(order);
            return order.toUpperCase();
        };
    }
}
