import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.*;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.core.*;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.kafka.test.utils.KafkaTestUtils;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** A test with an application context that knows nothing of Ottla. */
@SpringJUnitConfig
@EmbeddedKafka(
    count = 3,
    partitions = 4,
    topics = "${topic:orders}",
    brokerProperties = {"num.partitions=${count:5}", "transaction.state.log.replication.factor=1"},
    bootstrapServersProperty = "servers")
class EmbeddedContextTest {
  @Configuration
  static class Application {}

  @Test
  void aRecordArrives(@Autowired EmbeddedKafkaBroker broker, @Value("${servers}") String servers)
      throws Exception {
    assertEquals(3, servers.split(",").length);
    assertEquals(servers, System.getProperty("spring.embedded.kafka.brokers"));
    var sending = KafkaTestUtils.producerProps(broker);
    var reading = KafkaTestUtils.consumerProps(broker, "group", false);
    var template = new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(sending));
    template.send("orders", "early").get();
    try (var consumer = new DefaultKafkaConsumerFactory<>(reading).createConsumer()) {
      broker.consumeFromAllEmbeddedTopics(consumer);
      assertEquals("early", KafkaTestUtils.getSingleRecord(consumer, "orders").value());
      broker.consumeFromAnEmbeddedTopic(consumer, true, "orders");
      template.send("orders", "late").get();
      assertEquals("late", KafkaTestUtils.getSingleRecord(consumer, "orders").value());
    }
    assertEquals(4, template.partitionsFor("orders").size());
    assertEquals(5, template.partitionsFor("automatic").size());
    template.getProducerFactory().reset();
  }
}
