package ottla;

import java.io.*;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.Stream;
import kafka.server.*;
import org.apache.kafka.clients.admin.EndpointType;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.utils.Utils;

/** The Ottla node that replaces one of Kafka's servers, across its restarts. */
final class Node {
    private static final long START_NS = TimeUnit.SECONDS.toNanos(90);
    private static final Set<Node> RUNNING = ConcurrentHashMap.newKeySet();
    private static final Set<String> FORMATTED = ConcurrentHashMap.newKeySet();

    final KafkaConfig config;
    final int id;
    final String cluster;
    final boolean isBroker;
    final Map<String, Integer> ports = new ConcurrentHashMap<>();
    Settings settings;

    private Program program;
    private MetadataResponseData lastMetadata;

    Node(SharedServer shared) {
        config = shared.brokerConfig();
        id = shared.nodeId();
        cluster = shared.clusterId();
        isBroker = config.getList("process.roles").contains("broker");
    }

    boolean isRunning() {
        return RUNNING.contains(this);
    }

    int controllerPort() {
        return ports.get(config.controllerListenerNames().get(0));
    }

    static Stream<Node> running(String cluster) {
        return RUNNING.stream().filter(node -> node.cluster.equals(cluster));
    }

    Stream<Node> runningBrokers() {
        return running(cluster).filter(node -> node.isBroker);
    }

    /** A combined node is started twice, as a controller and as a broker. */
    synchronized void start(SharedServer shared, List<String> formatOptions) throws Exception {
        if (isRunning()) return;
        settings = new Settings(this, shared);
        Path file = Files.createTempFile("node", ".properties");
        try (OutputStream output = Files.newOutputStream(file)) {
            settings.keys.store(output, null);
        }
        format(file, formatOptions);
        program = new Program(id, List.of("server", file.toString()));
        RUNNING.add(this);
    }

    private void format(Path file, List<String> options) throws Exception {
        List<String> directories = isBroker ? config.logDirs() : List.of(config.metadataLogDir());
        if (!FORMATTED.add(cluster + directories.get(0))) return;
        for (String directory : directories) {
            Utils.delete(new File(directory));
            Files.createDirectories(Path.of(directory));
        }
        var command = new ArrayList<>(List.of("format", "--cluster-id=" + cluster, "" + file));
        command.addAll(options);
        if (settings.keys.getProperty("controller.quorum.voters", "").isEmpty()
                && !options.contains("--initial-controllers"))
            command.add("--no-initial-controllers");
        Program formatter = new Program(id, command);
        if (!formatter.succeeds()) throw formatter.startFailure();
    }

    /** Returns the port. A combined node may need the other voters before it listens. */
    int awaitController() throws Exception {
        await(() -> {
            if (!isBroker) new Connection(controllerPort(), null).close();
            return true;
        });
        return controllerPort();
    }

    /** A ready broker knows the leader. A controller that needs a login or an ACL is not asked. */
    void awaitLeader() throws Exception {
        if (isBroker || !settings.isPlaintext(config.controllerListenerNames().get(0))) return;
        var request = new DescribeClusterRequest.Builder(
            new DescribeClusterRequestData().setEndpointType(EndpointType.CONTROLLER.id()));
        await(() -> {
            try (Connection connection = new Connection(controllerPort(), null)) {
                var response = connection.<DescribeClusterResponse>call(request).data();
                return response.errorCode() == Errors.CLUSTER_AUTHORIZATION_FAILED.code()
                    || response.brokers().find(response.controllerId()) != null;
            }
        });
    }

    void awaitBroker() throws Exception {
        await(() -> metadata().brokers().find(id) != null);
    }

    private void await(Callable<Boolean> isReady) throws Exception {
        long started = System.nanoTime();
        IOException lastError = null;
        while (program.isAlive() && System.nanoTime() - started < START_NS) {
            try {
                if (isReady.call()) return;
            } catch (IOException e) {
                lastError = e;
            }
            Thread.sleep(30);
        }
        IOException failure = program.startFailure();
        failure.initCause(lastError);
        stop(true);
        throw failure;
    }

    void stop(boolean isTearDown) throws Exception {
        if (!RUNNING.remove(this)) return;
        if (isTearDown) program.kill();
        else program.stop();
        for (Closeable relay : settings.relays) relay.close();
    }

    /** A stopped broker keeps its last metadata, as in Kafka. */
    MetadataResponseData metadata() throws IOException {
        if (isRunning() || lastMetadata == null)
            lastMetadata = this.<MetadataResponse>call(MetadataRequest.Builder.allTopics()).data();
        return lastMetadata;
    }

    /** Sends a request to this node if it is a running broker, or else to one that is. */
    <T extends AbstractResponse> T call(AbstractRequest.Builder<?> request) throws IOException {
        Node broker = isBroker && isRunning() ? this : runningBrokers().findFirst()
            .orElseThrow(() -> Hooks.inapplicable("reads a server's state while no broker runs"));
        // Tests set short idle times and session lifetimes, so no connection is kept.
        Settings target = broker.settings;
        try (Connection connection = new Connection(target.harnessPort, target.harnessUser)) {
            return connection.call(request);
        }
    }
}
