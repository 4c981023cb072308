// Prints the decisions of Kafka's StandardAuthorizer on the cases of test_acl_decisions.py.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AccessControlEntryFilter;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourcePatternFilter;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.authorizer.AuthorizationResult;

public class AclDecisions {
    static StandardAuthorizer authorizer;

    static void reset(String[] words) {
        Map<String, String> settings = new HashMap<>();
        for (int i = 1; i < words.length; i++) {
            String[] pair = words[i].split("=", 2);
            settings.put(pair[0], pair[1]);
        }
        authorizer = new StandardAuthorizer();
        authorizer.configure(settings);
        authorizer.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));
        authorizer.completeInitialLoad();
    }

    static String text(String word) {
        return word.equals("(null)") ? null : word;
    }

    static int useAcl(String[] words) {
        ResourceType type = ResourceType.fromCode(Byte.parseByte(words[1]));
        PatternType pattern = PatternType.fromCode(Byte.parseByte(words[3]));
        AclOperation operation = AclOperation.fromCode(Byte.parseByte(words[6]));
        AclPermissionType permission = AclPermissionType.fromCode(Byte.parseByte(words[7]));
        if (words[0].equals("acl")) {
            authorizer.addAcl(Uuid.randomUuid(),
                new StandardAcl(type, words[2], pattern, words[4], words[5], operation, permission));
            return -1;
        }
        List<Object> matches = new ArrayList<>();
        authorizer.acls(new AclBindingFilter(
            new ResourcePatternFilter(type, text(words[2]), pattern),
            new AccessControlEntryFilter(text(words[4]), text(words[5]), operation, permission)))
            .forEach(matches::add);
        return matches.size();
    }

    static int decide(String[] words) throws Exception {
        Map<String, Object> values = Map.of("principal", new KafkaPrincipal("User", words[1]),
            "clientAddress", InetAddress.getByName(words[2]), "requestType", 0);
        AuthorizableRequestContext context = (AuthorizableRequestContext) Proxy.newProxyInstance(
            AuthorizableRequestContext.class.getClassLoader(),
            new Class<?>[] {AuthorizableRequestContext.class},
            (proxy, method, arguments) -> values.get(method.getName()));
        ResourceType type = ResourceType.fromCode(Byte.parseByte(words[3]));
        if (words[0].equals("any")) {
            AclOperation operation = AclOperation.fromCode(Byte.parseByte(words[4]));
            AuthorizationResult result = authorizer.authorizeByResourceType(context, operation, type);
            return result == AuthorizationResult.ALLOWED ? 1 : 0;
        }
        ResourcePattern resource = new ResourcePattern(type, words[4], PatternType.LITERAL);
        int allowed = 0;
        for (AclOperation operation : AclOperation.values()) {
            List<Action> action = List.of(new Action(operation, resource, 1, false, false));
            if (operation.code() > AclOperation.ALL.code()
                    && authorizer.authorize(context, action).get(0) == AuthorizationResult.ALLOWED) {
                allowed |= 1 << operation.code();
            }
        }
        return allowed;
    }

    public static void main(String[] arguments) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintWriter(System.out);
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.split("\t", -1);
            switch (words[0]) {
                case "reset" -> reset(words);
                case "acl" -> useAcl(words);
                case "filter" -> out.println(useAcl(words));
                default -> out.println(decide(words));
            }
        }
        out.flush();
    }
}
