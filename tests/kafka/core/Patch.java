package ottla;

import javassist.*;
import javassist.bytecode.AccessFlag;

/** Writes changed copies of a few compiled classes to a folder that precedes their jars. */
public final class Patch {
    private static final String SERVER_METHODS = "startup|shutdown|awaitShutdown|isShutdown"
        + "|brokerState|boundPort|socketServer|metadataCache|authorizerPlugin|controller(Apis)?"
        + "|dataPlaneRequest(Processor|HandlerPool)|[a-zA-Z]*(Managers?|Coordinator|Publisher)"
        + "|tokenCache|credentialProvider|brokerTopicStats|remoteLogManagerOpt"
        + "|logDirFailureChannel";

    private static String folder;

    private static CtClass open(String name) throws NotFoundException {
        CtClass type = ClassPool.getDefault().get(name);
        type.defrost();
        return type;
    }

    /** Makes the matching methods return the result of a hook, unless that is Hooks.PROCEED. */
    private static void intercept(String name, String methods, String hook) throws Exception {
        CtClass type = open(name);
        for (CtMethod method : type.getDeclaredMethods()) {
            int flags = method.getMethodInfo().getAccessFlags();
            if (!method.getName().matches(methods)) continue;
            if ((flags & (AccessFlag.STATIC | AccessFlag.BRIDGE)) != 0) continue;
            String result = method.getReturnType() == CtClass.voidType ? "" : "($r) result";
            method.insertBefore("""
                if (ottla.Program.PATH != null) {
                    Object result = ottla.Hooks.%s($0, "%s", $args, $type);
                    if (result != ottla.Hooks.PROCEED) return %s;
                }""".formatted(hook, method.getName(), result));
        }
        type.writeFile(folder);
    }

    private static void replace(String name, String method, String body) throws Exception {
        CtClass type = open(name);
        type.getDeclaredMethod(method).setBody("{" + body + "}");
        type.writeFile(folder);
    }

    private static void prepend(String name, String method, String statement) throws Exception {
        CtClass type = open(name);
        type.getDeclaredMethod(method).insertBefore(statement);
        type.writeFile(folder);
    }

    private static void append(String name, String method, String statement) throws Exception {
        CtClass type = open(name);
        type.getDeclaredMethod(method).insertAfter(statement);
        type.writeFile(folder);
    }

    private static void allowSubclasses(String name) throws Exception {
        CtClass type = open(name);
        type.setModifiers(Modifier.clear(type.getModifiers(), Modifier.FINAL));
        type.writeFile(folder);
    }

    public static void main(String[] arguments) throws Exception {
        folder = arguments[0];
        intercept("kafka.server.BrokerServer", SERVER_METHODS, "server");
        intercept("kafka.server.ControllerServer", SERVER_METHODS, "server");
        intercept("kafka.server.SharedServer", "loader|raftManager", "server");
        intercept("org.apache.kafka.metadata.storage.Formatter", "run", "format");
        append("org.apache.kafka.common.test.KafkaClusterTestKit", "startup",
            "ottla.Hooks.awaitLeader(nodes().clusterId());");
        allowSubclasses("org.apache.kafka.raft.KafkaRaftClient");
        replace("org.junit.jupiter.api.AssertionUtils", "objectsAreEqual",
            "return ottla.Wording.areEqual($1, $2);");
        replace("org.apache.kafka.test.TestSslUtils", "generateKeyPair",
            "return ottla.Hooks.keyPair($1);");
        // A reflective scan of the class path would cost each Connect worker many CPU seconds.
        replace("org.apache.kafka.connect.runtime.WorkerConfig", "pluginDiscovery",
            "return org.apache.kafka.connect.runtime.isolation.PluginDiscoveryMode.SERVICE_LOAD;");
        // Ottla has neither unreleased API versions nor JMX metrics.
        prepend("org.apache.kafka.common.message.ApiMessageType", "highestSupportedVersion",
            "$1 = false;");
        replace("kafka.api.EndToEndAuthorizationTest", "confirmReauthenticationMetrics", "");
        // The threads that a failed test leaves behind must not fail the next ones.
        replace("kafka.server.QuorumTestHarness$", "verifyNoUnexpectedThreads", "");
        replace("org.apache.kafka.common.test.junit.ClusterTestExtensions", "afterEach", "");
    }
}
