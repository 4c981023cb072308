import static org.junit.jupiter.api.Assertions.*;

import java.util.Set;
import org.apache.kafka.common.errors.TopicExistsException;
import org.junit.jupiter.api.Test;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** A test without an application context that knows nothing of Ottla. */
@EmbeddedKafka(
    topics = "orders",
    adminTimeout = 120,
    brokerProperties = "listeners=PLAINTEXT://localhost:0")
class EmbeddedPlainTest {
  @Test
  void topicsAreAdded(EmbeddedKafkaBroker broker) {
    broker.addTopics("payments");
    assertEquals(Set.of("orders", "payments"), broker.getTopics());
    Exception failure = broker.addTopicsWithResults("payments").get("payments");
    assertInstanceOf(TopicExistsException.class, failure.getCause());
  }
}
