package org.apache.kafka.streams.integration.utils;

import java.io.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.util.MockTime;
import org.apache.kafka.test.TestUtils;
import ottla.DistinctRecords;
import ottla.Program;

/** Replaces the class of this name in the test jar of Kafka Streams with Ottla nodes. */
public class EmbeddedKafkaCluster {
    private static final int WAIT_MS = 120_000;
    private static final Map<String, Object> DEFAULTS = Map.of(
        "group.min.session.timeout.ms", 0,
        "group.initial.rebalance.delay.ms", 0,
        "offsets.topic.num.partitions", 5,
        "offsets.topic.replication.factor", 1,
        "transaction.state.log.num.partitions", 5,
        "message.max.bytes", 1_000_000,
        "log.message.timestamp.after.max.ms", Long.MAX_VALUE, // the default of Kafka 3.9
        "log.retention.ms", -1); // the tests expect a broker whose clock does not advance

    public final MockTime time;

    private final int size;
    private final Properties common;
    private final List<Properties> overrides;
    private final List<Program> nodes = new ArrayList<>();
    private String bootstrap;
    private File directory;
    private Admin admin;

    public EmbeddedKafkaCluster(int size) {
        this(size, new Properties());
    }

    public EmbeddedKafkaCluster(int size, Properties common) {
        this(size, common, List.of());
    }

    public EmbeddedKafkaCluster(int size, Properties common, long startMs) {
        this(size, common, List.of(), startMs, System.nanoTime());
    }

    public EmbeddedKafkaCluster(int size, Properties common, List<Properties> overrides) {
        this(size, common, overrides, System.currentTimeMillis(), System.nanoTime());
    }

    public EmbeddedKafkaCluster(
            int size, Properties common, List<Properties> overrides, long startMs, long startNs) {
        this.size = size;
        this.common = common;
        this.overrides = overrides;
        time = new MockTime(startMs, startNs);
    }

    public void start() throws Exception {
        DistinctRecords.installIfNeeded(
            StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE).getCallerClass());
        directory = TestUtils.tempDirectory();
        List<String> voters = new ArrayList<>();
        for (int id = 0; id < size; id++) voters.add(id + "@127.0.0.1:" + Program.freePort());
        for (int id = 0; id < size; id++) startNode(id, voters);
        admin = Admin.create(
            Map.of("bootstrap.servers", bootstrap, "default.api.timeout.ms", WAIT_MS));
        TestUtils.waitForCondition(() -> admin.describeCluster().nodes().get().size() == size,
            WAIT_MS, "a broker is missing");
    }

    private void startNode(int id, List<String> voters) throws IOException {
        bootstrap = "127.0.0.1:" + Program.freePort();
        String controller = voters.get(id).split("@")[1];
        Map<Object, Object> keys = new HashMap<>(DEFAULTS);
        keys.putAll(Program.SMALL);
        keys.putAll(common);
        if (!overrides.isEmpty()) keys.putAll(overrides.get(id));
        keys.putAll(Map.of("node.id", id, "cluster.id", "streams", "log.dirs", directory + "/" + id,
            "controller.quorum.voters", String.join(",", voters),
            "listeners", "PLAINTEXT://" + bootstrap + ",CONTROLLER://" + controller));
        List<String> command = new ArrayList<>(List.of("server"));
        keys.forEach((key, value) -> command.addAll(List.of("--override", key + "=" + value)));
        nodes.add(new Program(id, command));
    }

    public void stop() throws IOException {
        admin.close(Duration.ZERO);
        nodes.forEach(Program::kill);
        nodes.clear();
        Utils.delete(directory);
    }

    public String bootstrapServers() {
        return bootstrap;
    }

    public void createTopics(String... names) throws Exception {
        for (String name : names) createTopic(name);
    }

    public void createTopic(String name) throws Exception {
        createTopic(name, 1, 1);
    }

    public void createTopic(String name, int partitions, int replicas) throws Exception {
        createTopic(name, partitions, replicas, Map.of());
    }

    public void createTopic(String name, int partitions, int replicas, Map<String, String> configs)
            throws Exception {
        NewTopic topic = new NewTopic(name, partitions, (short) replicas).configs(configs);
        admin.createTopics(List.of(topic)).all().get();
        TestUtils.waitForCondition(
            () -> getAllTopicsInCluster().contains(name), WAIT_MS, name + " is not listed");
    }

    public void deleteTopic(String name) throws Exception {
        deleteTopics(name);
    }

    public void deleteTopicAndWait(String name) throws Exception {
        deleteTopics(name);
    }

    public void deleteTopicsAndWait(String... names) throws Exception {
        deleteTopics(names);
    }

    public void deleteTopicsAndWait(long timeoutMs, String... names) throws Exception {
        deleteTopics(names);
    }

    /** Ottla protects the transaction coordinator's topic from deletion. */
    public void deleteAllTopicsAndWait(long timeoutMs) throws Exception {
        Set<String> names = getAllTopicsInCluster();
        names.remove("__transaction_state");
        deleteTopics(names.toArray(String[]::new));
    }

    public void deleteTopics(String... names) throws Exception {
        Set<String> existing = getAllTopicsInCluster();
        existing.retainAll(List.of(names));
        admin.deleteTopics(existing).all().get();
    }

    public void waitForRemainingTopics(long timeoutMs, String... names) throws Exception {
        TestUtils.waitForCondition(
            () -> getAllTopicsInCluster().equals(Set.of(names)), timeoutMs, "other topics remain");
    }

    public Set<String> getAllTopicsInCluster() throws Exception {
        ListTopicsOptions options = new ListTopicsOptions().listInternal(true);
        return new HashSet<>(admin.listTopics(options).names().get());
    }

    public Properties getLogConfig(String name) throws Exception {
        ConfigResource topic = new ConfigResource(ConfigResource.Type.TOPIC, name);
        Properties found = new Properties();
        for (var entry : admin.describeConfigs(List.of(topic)).all().get().get(topic).entries()) {
            if (entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG)
                found.put(entry.name(), entry.value());
        }
        return found;
    }
}
