package org.springframework.kafka.test;

import java.util.function.Function;
import org.springframework.kafka.test.context.EmbeddedKafka;
import ottla.spring.OttlaEmbeddedKafkaBroker;

/**
 * Hides Spring's class of this name, if it comes first on the class path. Spring has no other way
 * to choose the broker of {@code @EmbeddedKafka}.
 */
public final class EmbeddedKafkaBrokerFactory {
  private EmbeddedKafkaBrokerFactory() {}

  public static EmbeddedKafkaBroker create(EmbeddedKafka annotation) {
    return OttlaEmbeddedKafkaBroker.start(annotation, text -> text);
  }

  public static EmbeddedKafkaBroker create(
      EmbeddedKafka annotation, Function<String, String> placeholders) {
    return OttlaEmbeddedKafkaBroker.start(annotation, placeholders);
  }
}
