package ottla;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import com.grack.nanojson.JsonObject;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A real Kafka-compatible cluster for tests: a thin wrapper of {@code ottla dev}.
 *
 * <p>With {@code @RegisterExtension}, an instance field gives each test a new cluster, and a static
 * field one for the class. Otherwise call {@link #start} and {@link #close}. Failures are an {@link
 * IllegalStateException}, which for a failed start has the broker's log.
 */
public final class OttlaCluster
    implements AutoCloseable,
        BeforeAllCallback,
        BeforeEachCallback,
        AfterEachCallback,
        AfterAllCallback {
  private final Map<String, String> options = new LinkedHashMap<>(Map.of("port", "--port=0"));
  private DevProcess process;
  private String owner; // the test or class whose start has started it

  private synchronized OttlaCluster with(String name, String option) {
    if (process != null) {
      throw new IllegalStateException("The cluster is running already.");
    }
    options.put(name, option);
    return this;
  }

  public OttlaCluster withBrokers(int count) {
    return with("brokers", "--brokers=" + count);
  }

  public OttlaCluster withTopic(String name, int partitions) {
    return with("topic " + name, "--topic=" + name + ":" + partitions);
  }

  /** Creates the topics, users, ACLs, schemas and records of a provisioning file. */
  public OttlaCluster withInit(Path file) {
    return with("init " + file, "--init=" + file);
  }

  /** A broker setting. */
  public OttlaCluster withConfig(String key, Object value) {
    return with("config " + key, "--override=" + key + "=" + value);
  }

  /** Requires a login as a user of the provisioning file. */
  public OttlaCluster withSasl() {
    return with("sasl", "--sasl");
  }

  /** The first broker's port, or one for each; 0 is a free one. */
  public OttlaCluster withPorts(int... ports) {
    return with(
        "port",
        Arrays.stream(ports).mapToObj(String::valueOf).collect(joining(",", "--port=", "")));
  }

  /** Returns when the cluster is ready. */
  public synchronized OttlaCluster start() {
    if (process == null) {
      process = DevProcess.start(new ArrayList<>(options.values()));
    }
    return this;
  }

  /** Ends all nodes and deletes their data. Any warnings of the program go to stderr. */
  @Override
  public synchronized void close() {
    if (process != null) {
      System.err.print(process.end());
      process = null;
    }
  }

  private synchronized DevProcess running() {
    if (process == null) {
      throw new IllegalStateException("The cluster is not running.");
    }
    return process;
  }

  public String getBootstrapServers() {
    return running().ready().getString("bootstrap_servers");
  }

  /** The console and the HTTP API. */
  public String getHttpUrl() {
    return running().ready().getString("http_url");
  }

  public String getSchemaRegistryUrl() {
    return running().ready().getString("schema_registry_url");
  }

  public List<OttlaNode> getNodes() {
    return running().ready().getArray("nodes").stream()
        .map(node -> new OttlaNode(running(), (JsonObject) node))
        .toList();
  }

  /** Waits until a running node leads the partition. */
  public OttlaNode getLeader(String topic, int partition) {
    String path = "/leaders/" + URLEncoder.encode(topic, UTF_8) + "/" + partition;
    return new OttlaNode(running(), running().call("GET", path, null));
  }

  /** Describes a fault for the requests of an API, such as "Produce". */
  public Fault.Builder fault(String api) {
    return new Fault.Builder(running(), api);
  }

  public void clearFaults() {
    running().call("DELETE", "/faults", null);
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    beforeEach(context);
  }

  @Override
  public synchronized void beforeEach(ExtensionContext context) {
    start();
    owner = owner == null ? context.getUniqueId() : owner;
  }

  @Override
  public synchronized void afterEach(ExtensionContext context) {
    if (context.getUniqueId().equals(owner)) {
      owner = null;
      close();
    }
  }

  @Override
  public void afterAll(ExtensionContext context) {
    afterEach(context);
  }
}
