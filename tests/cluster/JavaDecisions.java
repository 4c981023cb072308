// Kafka's side of test_java_decisions.py, which describes the input.
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.URIParameter;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Callable;
import javax.security.auth.Subject;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.login.Configuration;
import javax.security.auth.login.LoginContext;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.JaasContext;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;
import org.apache.kafka.common.security.plain.PlainAuthenticateCallback;
import org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

public class JavaDecisions {
    static Path file;

    static String orNo(Callable<String> call) {
        try {
            return call.call();
        } catch (Exception e) {
            return "!no";
        }
    }

    static String property(String text, String key) throws Exception {
        Properties properties = new Properties();
        properties.load(new StringReader(text));
        return properties.getProperty(key, "!no");
    }

    static String mapSubject(String rules, String subject) {
        SslPrincipalMapper mapper = SslPrincipalMapper.fromRules(rules);
        return orNo(() -> mapper.getName(subject));
    }

    @SuppressWarnings("unchecked")
    static String mapPrincipal(String rules, String principal) {
        List<String> list = (List<String>) ConfigDef.parseType("rules", rules, ConfigDef.Type.LIST);
        KerberosShortNamer namer = KerberosShortNamer.fromUnparsedRules("A.COM", list);
        return orNo(() -> namer.shortName(KerberosName.parse(principal)));
    }

    static String useJaas(boolean isFile, String text, String user, String password) throws Exception {
        if (isFile) {
            Files.writeString(file, text);
            Configuration.setConfiguration(
                    Configuration.getInstance("JavaLoginConfig", new URIParameter(file.toUri())));
        }
        JaasContext context = JaasContext.loadServerContext(new ListenerName("A"), "PLAIN",
                isFile ? Map.of() : Map.of("plain.sasl.jaas.config", new Password(text)));
        if (user.isEmpty()) {
            Subject subject = new Subject();
            new LoginContext(context.name(), subject, null, context.configuration()).login();
            return orNo(() -> subject.getPublicCredentials(String.class).iterator().next() + ":"
                    + subject.getPrivateCredentials(String.class).iterator().next());
        }
        PlainServerCallbackHandler handler = new PlainServerCallbackHandler();
        PlainAuthenticateCallback check = new PlainAuthenticateCallback(password.toCharArray());
        handler.configure(Map.of(), "PLAIN", context.configurationEntries());
        handler.handle(new Callback[] {new NameCallback("user", user), check});
        return check.authenticated() ? "yes" : "!no";
    }

    static String decide(String kind, String text, String second, String third) throws Exception {
        return switch (kind) {
            case "tls" -> mapSubject(text, second);
            case "tls-variable" -> mapSubject(property("k=" + text, "k"), second);
            case "kerberos" -> mapPrincipal(text, second);
            case "kerberos-variable" -> mapPrincipal(property("k=" + text, "k"), second);
            case "variable" -> property("k=" + text, "k");
            case "properties" -> property(text, second);
            default -> useJaas(kind.equals("jaas-file"), text, second, third);
        };
    }

    public static void main(String[] args) throws Exception {
        HexFormat hex = HexFormat.of();
        StringBuilder output = new StringBuilder();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        System.setProperty("secret", "from-property");
        file = Files.createTempFile("ottla-jaas-", ".conf");
        file.toFile().deleteOnExit();
        for (String line; (line = input.readLine()) != null;) {
            String[] fields = Arrays.stream((line + "   ").split(" ", -1))
                    .map(field -> new String(hex.parseHex(field), UTF_8)).toArray(String[]::new);
            String result;
            try {
                result = decide(fields[0], fields[1], fields[2], fields[3]);
            } catch (Exception e) {
                result = "!invalid";
            }
            output.append(hex.formatHex(result.getBytes(UTF_8))).append('\n');
        }
        System.out.print(output);
    }
}
