package ottla.spring;

import java.io.IOException;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.InterruptException;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.core.io.support.PropertiesLoaderUtils;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import ottla.OttlaCluster;

/** Spring's {@link EmbeddedKafkaBroker} on an {@link OttlaCluster}. It can also be a plain bean. */
public final class OttlaEmbeddedKafkaBroker implements EmbeddedKafkaBroker {
  private static final System.Logger LOG = System.getLogger("ottla.spring");
  private static final Pattern LISTENER = Pattern.compile("PLAINTEXT://[^,]*:(\\d{1,5})");
  private static final Set<String> OWN_KEYS =
      Set.of("log.dir", "log.dirs", "broker.id", "node.id", "advertised.listeners");
  private static final Duration ASSIGNMENT_TIMEOUT = Duration.ofMinutes(1);

  private final OttlaCluster cluster = new OttlaCluster();
  private final Set<String> topics = new HashSet<>();
  private final int partitions;
  private String serversProperty = "spring.kafka.bootstrap-servers";
  private int adminTimeoutSeconds = 10;

  public OttlaEmbeddedKafkaBroker(int count, int partitions, String... topics) {
    this.partitions = partitions;
    this.topics.addAll(List.of(topics));
    this.topics.forEach(name -> cluster.withTopic(name, partitions));
    cluster.withBrokers(count).withConfig("num.partitions", partitions);
  }

  /** Starts the broker of an annotation, whose texts may have placeholders. */
  public static EmbeddedKafkaBroker start(
      EmbeddedKafka annotation, Function<String, String> placeholders) {
    String[] names = Stream.of(annotation.topics()).map(placeholders).toArray(String[]::new);
    var broker = new OttlaEmbeddedKafkaBroker(annotation.count(), annotation.partitions(), names);
    broker.kafkaPorts(annotation.ports());
    broker.adminTimeout(annotation.adminTimeout());
    Properties settings = new Properties();
    try {
      String location = placeholders.apply(annotation.brokerPropertiesLocation());
      if (!location.isBlank()) {
        PropertiesLoaderUtils.fillProperties(
            settings, new DefaultResourceLoader().getResource(location));
        settings.replaceAll((key, value) -> placeholders.apply(value.toString()));
      }
      settings.load(
          new StringReader(placeholders.apply(String.join("\n", annotation.brokerProperties()))));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    settings.forEach((key, value) -> broker.set(key.toString(), value.toString().trim()));
    if (!annotation.bootstrapServersProperty().isBlank()) {
      broker.brokerListProperty(annotation.bootstrapServersProperty());
    }
    broker.afterPropertiesSet();
    return broker;
  }

  /** For node control, faults and the Schema Registry. */
  public OttlaCluster getCluster() {
    return cluster;
  }

  /** Many tests fix their port with these settings, which {@code ottla dev} takes as an option. */
  private void set(String key, String value) {
    Matcher listener = LISTENER.matcher(value);
    if (key.equals("listeners") && listener.matches()) {
      cluster.withPorts(Integer.parseInt(listener.group(1)));
    } else if (key.equals("port")) {
      cluster.withPorts(Integer.parseInt(value));
    } else if (OWN_KEYS.contains(key)) {
      LOG.log(System.Logger.Level.WARNING, "Ignoring " + key + ", which Ottla sets itself.");
    } else {
      cluster.withConfig(key, value);
    }
  }

  @Override
  public EmbeddedKafkaBroker brokerProperties(Map<String, String> settings) {
    settings.forEach(this::set);
    return this;
  }

  @Override
  public EmbeddedKafkaBroker kafkaPorts(int... ports) {
    cluster.withPorts(ports);
    return this;
  }

  @Override
  public EmbeddedKafkaBroker brokerListProperty(String name) {
    serversProperty = name;
    return this;
  }

  @Override
  public EmbeddedKafkaBroker adminTimeout(int seconds) {
    adminTimeoutSeconds = seconds;
    return this;
  }

  @Override
  public void afterPropertiesSet() {
    String servers = cluster.start().getBootstrapServers();
    for (String name : List.of(serversProperty, SPRING_EMBEDDED_KAFKA_BROKERS)) {
      System.setProperty(name, servers);
    }
    LOG.log(System.Logger.Level.INFO, "The embedded broker is Ottla, at " + servers);
  }

  @Override
  public void destroy() {
    cluster.close();
  }

  @Override
  public String getBrokersAsString() {
    return cluster.getBootstrapServers();
  }

  @Override
  public Set<String> getTopics() {
    return new HashSet<>(topics);
  }

  @Override
  public int getPartitionsPerTopic() {
    return partitions;
  }

  private NewTopic[] named(String... names) {
    return Stream.of(names)
        .map(name -> new NewTopic(name, Optional.of(partitions), Optional.empty()))
        .toArray(NewTopic[]::new);
  }

  @Override
  public void addTopics(String... names) {
    addTopics(named(names));
  }

  @Override
  public void addTopics(NewTopic... added) {
    for (Exception failure : addTopicsWithResults(added).values()) {
      if (failure != null) {
        throw new KafkaException(failure);
      }
    }
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(String... names) {
    return addTopicsWithResults(named(names));
  }

  @Override
  public Map<String, Exception> addTopicsWithResults(NewTopic... added) {
    Map<String, Exception> failures = new HashMap<>();
    var options = new CreateTopicsOptions().timeoutMs(adminTimeoutSeconds * 1000);
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", getBrokersAsString()))) {
      for (var result : admin.createTopics(List.of(added), options).values().entrySet()) {
        topics.add(result.getKey());
        try {
          result.getValue().get();
          failures.put(result.getKey(), null);
        } catch (ExecutionException e) {
          failures.put(result.getKey(), e);
        }
      }
    } catch (InterruptedException e) {
      throw new InterruptException(e);
    }
    return failures;
  }

  @Override
  public void consumeFromEmbeddedTopics(
      Consumer<?, ?> consumer, boolean seekToEnd, String... names) {
    List<String> wanted = List.of(names);
    if (!topics.containsAll(wanted)) {
      throw new IllegalStateException("The embedded topics " + topics + " lack some of " + wanted);
    }
    Instant deadline = Instant.now().plus(ASSIGNMENT_TIMEOUT);
    consumer.unsubscribe();
    consumer.subscribe(wanted);
    while (consumer.assignment().isEmpty()) {
      if (Instant.now().isAfter(deadline)) {
        throw new IllegalStateException("The consumer got no partition of " + wanted);
      }
      consumer.poll(Duration.ofMillis(20));
    }
    if (seekToEnd) {
      consumer.endOffsets(consumer.assignment()).forEach(consumer::seek);
    } else {
      consumer.seekToBeginning(consumer.assignment());
    }
  }

  @Override
  public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... names) {
    consumeFromEmbeddedTopics(consumer, false, names);
  }

  @Override
  public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean seekToEnd, String name) {
    consumeFromEmbeddedTopics(consumer, seekToEnd, name);
  }

  @Override
  public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String name) {
    consumeFromEmbeddedTopics(consumer, false, name);
  }

  @Override
  public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd) {
    consumeFromEmbeddedTopics(consumer, seekToEnd, topics.toArray(String[]::new));
  }

  @Override
  public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) {
    consumeFromAllEmbeddedTopics(consumer, false);
  }
}
