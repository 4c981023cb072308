package ottla;

import java.io.*;
import java.net.*;
import java.util.*;
import java.util.stream.Collectors;
import kafka.server.*;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.auth.*;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Translates a test's KafkaConfig for one start of a node. It fixes the ports, adds a listener for
 * the harness where that needs a login, and replaces a Java principal builder with relays.
 */
final class Settings {
    final Properties keys = new Properties();
    final List<Closeable> relays = new ArrayList<>();
    int harnessPort;
    String harnessUser;

    private final Node node;
    private final Map<String, String> protocols = new LinkedHashMap<>();
    private final Map<String, String> bound = new LinkedHashMap<>();
    private final Map<String, String> advertised = new LinkedHashMap<>();

    Settings(Node node, SharedServer shared) throws Exception {
        this.node = node;
        node.config.originals().forEach((key, value) -> {
            if (value != null) keys.put(key, text(value));
        });
        keys.putAll(Program.SMALL);
        keys.put("ottla.legacy.versions.enable", "false");
        keys.put("ottla.group.read.added.partitions", "false");
        keys.put("ottla.share.isolation.level", "read_uncommitted");
        keys.put("ottla.share.retry.backoff.ms", "0");
        keys.putIfAbsent("default.replication.factor", "1"); // Kafka's defaults
        keys.putIfAbsent("offsets.retention.minutes", "10080");
        if (!node.isBroker)
            keys.putAll(Map.of("ottla.shards", "1", "log.dirs", node.config.metadataLogDir()));
        setListeners(shared);
        if (keys.getProperty("controller.quorum.voters", "").endsWith(":0")) setVoters(shared);
    }

    boolean hasAuthorizer() {
        return !keys.getProperty("authorizer.class.name", "").isEmpty();
    }

    boolean isPlaintext(String listener) {
        return "PLAINTEXT".equals(protocols.get(listener));
    }

    private void setListeners(SharedServer shared) throws Exception {
        node.config.effectiveListenerSecurityProtocolMap()
            .forEach((name, protocol) -> protocols.put(name.value(), protocol.name));
        KafkaPrincipalBuilder principals = takePrincipalBuilder();
        for (Endpoint endpoint : CollectionConverters.asJava(node.config.listeners())) {
            String name = endpoint.listener();
            int port = takePort(shared, endpoint);
            listen(name, port);
            if (!node.isBroker || node.config.controllerListenerNames().contains(name)) {
                advertised.remove(name);
            } else if (endpoint.securityProtocol() == SecurityProtocol.PLAINTEXT) {
                if (principals != null) relay(name, port, principals);
                else if (harnessPort == 0) harnessPort = port;
            }
        }
        for (String listener : keys.getProperty("advertised.listeners", "").split(",")) {
            String[] parts = listener.trim().split("://");
            if (parts.length == 2 && !parts[1].endsWith(":0"))
                advertised.put(parts[0].toUpperCase(Locale.ROOT), parts[1]);
        }
        if (principals != null) addInterBrokerListener();
        if (hasAuthorizer() || harnessPort == 0) addHarnessListener();
        setList("listeners", bound, "://");
        setList("advertised.listeners", advertised, "://");
        setList("listener.security.protocol.map", protocols, ":");
    }

    private KafkaPrincipalBuilder takePrincipalBuilder() throws ReflectiveOperationException {
        String name = (String) keys.remove("principal.builder.class");
        if (name == null || name.endsWith(".DefaultKafkaPrincipalBuilder")) return null;
        var constructor = Class.forName(name).getDeclaredConstructor();
        constructor.setAccessible(true);
        return (KafkaPrincipalBuilder) constructor.newInstance();
    }

    /** Kafka's test kit binds some ports in advance. Closing its socket frees one for the node. */
    private int takePort(SharedServer shared, Endpoint endpoint) throws IOException {
        String name = endpoint.listener();
        int port = endpoint.port() != 0 ? endpoint.port()
            : node.ports.getOrDefault(name, Program.freePort());
        var address = new InetSocketAddress("localhost", port);
        try (var channel = shared.socketFactory().openServerSocket(name, address, 50, -1)) {
            node.ports.put(name, channel.socket().getLocalPort());
        }
        return node.ports.get(name);
    }

    private void relay(String name, int port, KafkaPrincipalBuilder principals) throws IOException {
        var context = new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), name);
        String user = principals.build(context).getName();
        int innerPort = Program.freePort();
        bound.put(name, "localhost:" + innerPort);
        requireLogin(name, user);
        relays.add(Connection.relay(port, innerPort, user));
    }

    private void addInterBrokerListener() {
        addSuperUser("ANONYMOUS");
        if (!node.isBroker) return;
        protocols.put("NODES", "PLAINTEXT");
        listen("NODES", Program.freePort());
        keys.remove("security.inter.broker.protocol");
        keys.put("inter.broker.listener.name", "NODES");
    }

    private void addHarnessListener() {
        harnessUser = "harness";
        addSuperUser(harnessUser);
        if (!node.isBroker) return;
        harnessPort = Program.freePort();
        listen("HARNESS", harnessPort);
        requireLogin("HARNESS", harnessUser);
    }

    private void addSuperUser(String user) {
        if (hasAuthorizer()) keys.merge("super.users", "User:" + user, (a, b) -> a + ";" + b);
    }

    private void listen(String name, int port) {
        bound.put(name, "localhost:" + port);
        advertised.put(name, "localhost:" + port);
    }

    private void requireLogin(String name, String user) {
        String prefix = "listener.name." + name.toLowerCase(Locale.ROOT);
        protocols.put(name, "SASL_PLAINTEXT");
        keys.put(prefix + ".sasl.enabled.mechanisms", "PLAIN");
        keys.put(prefix + ".plain.sasl.jaas.config",
            "org.apache.kafka.common.security.plain.PlainLoginModule required user_%s=\"%s\";"
                .formatted(user, Connection.PASSWORD));
    }

    private void setVoters(SharedServer shared) throws Exception {
        Map<Integer, Integer> ports = new TreeMap<>();
        if (node.isBroker) {
            shared.controllerQuorumVotersFuture().get()
                .forEach((id, address) -> ports.put(id, address.getPort()));
        } else {
            ports.put(node.id, node.controllerPort());
        }
        setList("controller.quorum.voters", ports, "@localhost:");
    }

    private void setList(String key, Map<?, ?> entries, String separator) {
        StringJoiner list = new StringJoiner(",");
        entries.forEach((name, value) -> list.add(name + separator + value));
        if (entries.isEmpty()) keys.remove(key);
        else keys.put(key, list.toString());
    }

    private static String text(Object value) {
        if (value instanceof Password password) return password.value();
        if (value instanceof Class<?> type) return type.getName();
        if (value instanceof Collection<?> items)
            return items.stream().map(Settings::text).collect(Collectors.joining(","));
        return value.toString();
    }
}
