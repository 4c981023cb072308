package ottla;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.io.*;
import java.lang.reflect.*;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import javassist.util.proxy.ProxyFactory;
import kafka.cluster.Partition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.metadata.MetadataCache;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.storage.internals.log.*;
import org.apache.kafka.test.TestUtils;
import org.objenesis.ObjenesisStd;

/**
 * Proxies for the objects inside Kafka's servers, which tests read mostly to wait for a state.
 * A method becomes a request to the node. One without such a request makes the test inapplicable.
 */
final class Internals {
    private static final Map<Class<?>, Class<?>> PROXY_CLASSES = new ConcurrentHashMap<>();

    private final Node node;
    private final Queries queries;
    private final TopicPartition partition; // null outside a Partition and its log

    Internals(Node node, TopicPartition partition) {
        this.node = node;
        this.queries = new Queries(node);
        this.partition = partition;
    }

    Object call(Class<?> owner, String method, Object[] arguments, Class<?> type) throws Exception {
        if (arguments.length > 0 && arguments[0] instanceof TopicPartition named)
            return new Internals(node, named).callPartition(owner, method, type);
        if (partition != null) return callPartition(owner, method, type);
        return switch (method) {
            case "socketServer", "metadataCache", "raftManager", "raftLog", "loader", "client",
                "controller", "controllerApis", "dataPlaneRequestProcessor", "replicaManager",
                "logManager", "groupCoordinator", "tokenCache", "credentialProvider" -> proxy(type);
            case "boundPort" -> node.ports.get(((ListenerName) arguments[0]).value());
            case "config" -> node.config;
            case "nodeId", "brokerId" -> node.id;
            case "isConsumerGroupProtocolEnabled" -> true;
            case "groupMetadataTopicConfigs" -> offsetsTopicConfigs();
            case "liveLogDirs" -> List.of(); // tests look for Kafka's checkpoint files in them
            case "endOffset" ->
                type.getConstructor(long.class).newInstance(queries.quorum().highWatermark());
            case "lastAppliedOffset" -> queries.metadataOffset() - 1;
            case "isActive" -> queries.quorum().leaderId() == node.id;
            case "leaderAndEpoch" -> activeController();
            case "waitForReadyBrokers" -> awaitBrokers((Integer) arguments[0]);
            case "findAllTopicIds" -> completedFuture(queries.metadataCache().topicNamesToIds());
            case "findTopicIds" -> completedFuture(topicIds((Collection<?>) arguments[1]));
            case "authorizerPlugin" -> optional(type, node.settings.hasAuthorizer()
                ? Plugin.wrapInstance(proxy(Authorizer.class), null, "authorizer") : null);
            case "acls" -> queries.acls((AclBindingFilter) arguments[0]);
            case "createAcls" -> queries.createAcls((List<?>) arguments[1]);
            case "deleteAcls" -> queries.deleteAcls((List<?>) arguments[1]);
            default -> throw unknown(owner, method);
        };
    }

    private Object callPartition(Class<?> owner, String method, Class<?> type) throws IOException {
        return switch (method) {
            case "onlinePartition", "getPartitionOrException" ->
                optional(type, isHosted() ? proxy(Partition.class) : null);
            case "getLog", "localLog", "localLogOrException", "log" ->
                optional(type, isHosted() ? proxy(UnifiedLog.class) : null);
            case "leaderLogIfLocal" ->
                optional(type, leader() == node.id ? proxy(UnifiedLog.class) : null);
            case "isLeader" -> leader() == node.id;
            case "leaderReplicaIdOpt" -> optional(type, leader() < 0 ? null : leader());
            case "getLeaderEpoch" -> queries.leadership(partition).leaderEpoch();
            case "config" ->
                new LogConfig(queries.configs(ConfigResource.Type.TOPIC, partition.topic(), true));
            case "dir" -> new File(queries.directory(partition), partition.toString());
            case "parentDir" -> queries.directory(partition);
            case "logStartOffset" ->
                queries.offset(partition, ListOffsetsRequest.EARLIEST_TIMESTAMP);
            case "logEndOffset", "highWatermark" ->
                queries.offset(partition, ListOffsetsRequest.LATEST_TIMESTAMP);
            default -> throw unknown(owner, method);
        };
    }

    private Object callCache(Method method, Object[] arguments) throws Throwable {
        Object first = arguments.length > 0 ? arguments[0] : null;
        if (first instanceof ConfigResource resource)
            return queries.configs(resource.type(), resource.name(), false);
        try {
            return switch (method.getName()) {
                case "topicConfig" -> queries.configs(ConfigResource.Type.TOPIC, "" + first, false);
                case "groupConfig" -> queries.configs(ConfigResource.Type.GROUP, "" + first, false);
                default -> method.invoke(queries.metadataCache(), arguments);
            };
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }

    private boolean isHosted() throws IOException {
        return queries.directory(partition) != null;
    }

    private int leader() throws IOException {
        return queries.leadership(partition).leader();
    }

    private LeaderAndEpoch activeController() throws IOException {
        var quorum = queries.quorum();
        return new LeaderAndEpoch(OptionalInt.of(quorum.leaderId()), quorum.leaderEpoch());
    }

    private Object awaitBrokers(int count) throws InterruptedException {
        TestUtils.waitForCondition(() -> count == 0 || node.metadata().brokers().size() >= count,
            60_000, "Metadata lists fewer than " + count + " brokers");
        return completedFuture(null);
    }

    private Map<Object, Object> topicIds(Collection<?> names) throws IOException {
        MetadataCache cache = queries.metadataCache();
        Map<Object, Object> ids = new HashMap<>();
        for (Object name : names) ids.put(name, ResultOrError.of(cache.getTopicId((String) name)));
        return ids;
    }

    private static Properties offsetsTopicConfigs() {
        Properties configs = new Properties();
        configs.putAll(Map.of("cleanup.policy", "compact", "compression.type", "producer",
            "segment.bytes", "104857600"));
        return configs;
    }

    private static Error unknown(Class<?> owner, String method) {
        return Hooks.inapplicable("calls " + owner.getSimpleName() + "." + method + " in a server");
    }

    private static Object optional(Class<?> type, Object value) {
        if (type == Optional.class) return Optional.ofNullable(value);
        return type == scala.Option.class ? scala.Option.apply(value) : value;
    }

    private Object proxy(Class<?> type) {
        Class<?> subclass = PROXY_CLASSES.computeIfAbsent(type, Internals::proxyClass);
        var proxy = (javassist.util.proxy.Proxy) new ObjenesisStd().newInstance(subclass);
        proxy.setHandler((self, method, original, arguments) -> switch (method.getName()) {
            case "toString" -> type.getSimpleName() + " of node " + node.id;
            case "hashCode" -> System.identityHashCode(self);
            case "equals" -> self == arguments[0];
            default -> self instanceof MetadataCache ? callCache(method, arguments)
                : call(type, method.getName(), arguments, method.getReturnType());
        });
        return proxy;
    }

    private static Class<?> proxyClass(Class<?> type) {
        ProxyFactory factory = new ProxyFactory();
        if (type.isInterface()) factory.setInterfaces(new Class<?>[] {type});
        else factory.setSuperclass(type);
        // Scala computes default arguments in methods named like this.
        factory.setFilter(method -> !method.getName().matches("finalize|.*\\$default\\$.*"));
        return factory.createClass();
    }
}
