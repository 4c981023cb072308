package ottla;

import java.lang.reflect.Field;
import java.security.*;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import kafka.server.*;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.common.MetadataVersion;

/** Called by the classes that Patch changes. Kafka's servers start Ottla nodes instead. */
public final class Hooks {
    /** The result that lets the original method run. */
    public static final Object PROCEED = new Object();

    private static final Map<String, Integer> FEATURE_LEVELS = Map.of(
        "metadata.version", (int) MetadataVersion.LATEST_PRODUCTION.featureLevel(),
        "transaction.version", 2, "group.version", 1, "share.version", 1, "streams.version", 1);
    private static final Map<SharedServer, Node> NODES =
        Collections.synchronizedMap(new WeakHashMap<>());
    private static final Map<String, List<String>> FORMAT_OPTIONS = new ConcurrentHashMap<>();
    private static final Map<String, KeyPair> KEY_PAIRS = new HashMap<>();
    private static int keyPairsTaken;

    /** Ends a test that cannot apply. Kafka's retry loops do not catch a LinkageError. */
    static Error inapplicable(String why) {
        Runner.note("inapplicable", why);
        return new LinkageError(why);
    }

    /** Records the options of Kafka's formatter for `ottla format`. */
    public static Object format(Object formatter, String method, Object[] arguments, Class<?> type)
            throws ReflectiveOperationException {
        List<String> options = new ArrayList<>();
        for (Object credential : (List<?>) field(formatter, "scramArguments"))
            options.addAll(List.of("--add-scram", credential.toString()));
        ((Optional<?>) field(formatter, "initialControllers")).ifPresent(
            voters -> options.addAll(List.of("--initial-controllers", voters.toString())));
        FORMAT_OPTIONS.put(
            field(formatter, "clusterId") + "/" + field(formatter, "nodeId"), options);
        return isInTestKit() ? null : PROCEED;
    }

    public static Object server(Object server, String method, Object[] arguments, Class<?> type)
            throws Exception {
        SharedServer shared = server instanceof BrokerServer broker ? broker.sharedServer()
            : server instanceof ControllerServer controller ? controller.sharedServer()
            : (SharedServer) server;
        if (method.equals("startup")) {
            start(server, shared);
            return null;
        }
        Node node = NODES.get(shared);
        if (node == null) return PROCEED;
        if (method.equals("shutdown")) node.stop(isTearDown());
        return switch (method) {
            case "shutdown", "awaitShutdown" -> null;
            case "isShutdown" -> !node.isRunning();
            case "brokerState" -> node.isRunning() ? BrokerState.RUNNING : BrokerState.NOT_RUNNING;
            default -> new Internals(node, null).call(server.getClass(), method, arguments, type);
        };
    }

    /** Follows the start of a cluster. Java's Admin stalls on a controller without a leader. */
    public static void awaitLeader(String cluster) throws Exception {
        for (Node node : Node.running(cluster).toList()) node.awaitLeader();
    }

    /** Generating RSA keys would take much of a TLS test's time, so a few are reused. */
    public static synchronized KeyPair keyPair(String algorithm) throws NoSuchAlgorithmException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm);
        generator.initialize(algorithm.equals("EC") ? 256 : 2048);
        String slot = algorithm + keyPairsTaken++ % 5;
        return KEY_PAIRS.computeIfAbsent(slot, unused -> generator.genKeyPair());
    }

    private static void start(Object server, SharedServer shared) throws Exception {
        Node node = NODES.computeIfAbsent(shared, Node::new);
        List<String> options = FORMAT_OPTIONS.getOrDefault(node.cluster + "/" + node.id, List.of());
        if (server instanceof ControllerServer controller) {
            requireCurrentFeatures(controller.bootstrapMetadata());
            node.start(shared, options);
            controller.socketServerFirstBoundPortFuture().complete(node.awaitController());
        } else {
            node.start(shared, options);
            node.awaitBroker();
        }
    }

    private static void requireCurrentFeatures(BootstrapMetadata metadata) {
        FEATURE_LEVELS.forEach((feature, level) -> {
            if (metadata.featureLevel(feature) < level)
                throw new IllegalStateException(inapplicable("needs a lower feature level"));
        });
    }

    private static boolean isInTestKit() {
        return Thread.currentThread().getName().startsWith("kafka-cluster-test-kit");
    }

    private static boolean isTearDown() {
        return isInTestKit() || StackWalker.getInstance().walk(frames -> frames.anyMatch(
            frame -> frame.getMethodName().matches("tearDown|.*shutdownServers.*")));
    }

    private static Object field(Object owner, String name) throws ReflectiveOperationException {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(owner);
    }
}
