// Runs Kafka's Java tools one after another in one JVM. Each line of stdin is a JSON request
// {"class", "args", "stdin"}; each line of stdout is its result {"code", "out", "err"}. The
// streams' contents are base64. Kafka's Exit.exit ends only the tool.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.utils.internals.Exit;

public class ToolServer {
    static final ByteArrayOutputStream OUT = new ByteArrayOutputStream();
    static final ByteArrayOutputStream ERR = new ByteArrayOutputStream();
    static final List<Runnable> HOOKS = new ArrayList<>();
    static Map<String, Object> result;

    // The first exit counts: a tool may catch the error that stands in for it, and print more.
    static synchronized void finish(int code) {
        if (result == null) {
            result = Map.of("code", code, "out", OUT.toByteArray(), "err", ERR.toByteArray());
        }
    }

    static void run(String className, String[] args) throws ReflectiveOperationException {
        try {
            Class.forName(className).getMethod("main", String[].class).invoke(null, (Object) args);
            finish(0);
        } catch (InvocationTargetException e) {
            e.getCause().printStackTrace();
            finish(1);
        }
    }

    public static void main(String[] unused) throws Exception {
        ObjectMapper json = new ObjectMapper();
        BufferedReader requests =
            new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        PrintStream results = System.out;
        System.setOut(new PrintStream(OUT, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(ERR, true, StandardCharsets.UTF_8));
        Exit.setShutdownHookAdder((name, hook) -> HOOKS.add(hook));
        Exit.setExitProcedure((code, message) -> {
            finish(code);
            throw new Error("exit");
        });
        for (String line; (line = requests.readLine()) != null; ) {
            JsonNode request = json.readTree(line);
            OUT.reset();
            ERR.reset();
            HOOKS.clear();
            result = null;
            System.setIn(new ByteArrayInputStream(request.get("stdin").binaryValue()));
            run(request.get("class").asText(), json.treeToValue(request.get("args"), String[].class));
            // Shutdown hooks run after the exit, and their output is part of the result.
            int code = (int) result.get("code");
            OUT.reset();
            ERR.reset();
            OUT.write((byte[]) result.get("out"));
            ERR.write((byte[]) result.get("err"));
            HOOKS.forEach(Runnable::run);
            result = null;
            finish(code);
            results.println(json.writeValueAsString(result));
            results.flush();
        }
        Runtime.getRuntime().halt(0);
    }
}
