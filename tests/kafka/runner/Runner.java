package ottla;

import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.Pattern;
import org.junit.jupiter.api.extension.*;
import org.junit.platform.engine.*;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.*;
import org.junit.platform.launcher.core.*;

/**
 * Runs JUnit classes one at a time for worker.py, which describes the lines that they exchange.
 */
public final class Runner implements TestExecutionListener {
    private static final int INTERRUPT_AFTER_S = 300;
    private static final Pattern CLIENT_THREAD =
        Pattern.compile("network-thread|admin-client|StreamThread|background_thread|heartbeat");
    private static final PrintStream RESULTS = System.out;
    private static final BufferedReader COMMANDS =
        new BufferedReader(new InputStreamReader(System.in));
    private static final ScheduledExecutorService TIMER = Executors.newScheduledThreadPool(1);
    private static final Map<String, String> NOTES = new ConcurrentHashMap<>();
    static volatile PrintStream log = System.err;

    private Future<?> alarm;

    /** Attaches a note to the result of the running test. The first one of a kind is kept. */
    static void note(String kind, String text) {
        log.println(kind + ": " + text);
        NOTES.putIfAbsent(kind, text);
    }

    private static void send(String... cells) {
        StringJoiner line = new StringJoiner("\t");
        for (String cell : cells) line.add(cell.replaceAll("\\s+", " "));
        RESULTS.println(line);
    }

    private static void sendNotes() {
        NOTES.forEach((kind, text) -> send("note", kind, text));
        NOTES.clear();
    }

    private static String nameOf(String method, String uniqueId) {
        String last = UniqueId.parse(uniqueId).getLastSegment().getValue();
        return last.startsWith("#") ? method + last : method;
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        if (!test.isTest()) return;
        log.println("=== " + test.getDisplayName());
        alarm = TIMER.scheduleAtFixedRate(
            Thread.currentThread()::interrupt, INTERRUPT_AFTER_S, 30, TimeUnit.SECONDS);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        Throwable error = result.getThrowable().orElse(null);
        if (test.isTest()) {
            alarm.cancel(false);
            Thread.interrupted();
        } else if (error == null) {
            return;
        }
        String name = test.getSource().orElse(null) instanceof MethodSource method
            ? nameOf(method.getMethodName(), test.getUniqueId()) : "setup";
        if (error != null) error.printStackTrace(log);
        log.println("=== " + name + " " + result.getStatus());
        sendNotes();
        send("result", name, result.getStatus().name(), error == null ? "" : describe(error));
    }

    private static String describe(Throwable error) {
        String place = Arrays.stream(error.getStackTrace())
            .filter(frame -> frame.getClassName().endsWith("Test")).findFirst()
            .map(frame -> "line " + frame.getLineNumber() + ": ").orElse("");
        return place + error.getClass().getSimpleName() + ": " + error.getMessage();
    }

    /** Asks worker.py before each test whether to run it. */
    public static final class Selection implements ExecutionCondition {
        @Override
        public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext test) {
            String type = UniqueId.parse(test.getUniqueId()).getLastSegment().getType();
            boolean isTest = type.equals("method") || type.equals("test-template-invocation");
            return !isTest || isIntegration(test) && !isRepeat(test) && isSelected(test)
                ? ConditionEvaluationResult.enabled("") : ConditionEvaluationResult.disabled("");
        }

        private static boolean isIntegration(ExtensionContext test) {
            return test.getTags().contains("integration")
                || test.getRequiredTestClass().getName().contains(".integration.");
        }

        /** Most tests come twice, with separate and with combined controllers. One is enough. */
        private static boolean isRepeat(ExtensionContext test) {
            String annotations = Arrays.toString(test.getRequiredTestMethod().getAnnotations())
                + Arrays.toString(test.getRequiredTestClass().getAnnotations());
            return test.getDisplayName().contains("Raft-Combined")
                && !annotations.contains("{CO_KRAFT}") && !annotations.contains("ClusterTemplate");
        }

        private static boolean isSelected(ExtensionContext test) {
            send("next", nameOf(test.getRequiredTestMethod().getName(), test.getUniqueId()));
            try {
                return "run".equals(COMMANDS.readLine());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private static void runClass(Launcher launcher, String name) {
        // Some tests read their parameters from their display name.
        launcher.execute(LauncherDiscoveryRequestBuilder.request()
            .selectors(DiscoverySelectors.selectClass(name))
            .configurationParameters(Map.of(
                "junit.jupiter.execution.timeout.mode", "disabled",
                "junit.jupiter.extensions.autodetection.enabled", "true",
                "junit.jupiter.params.displayname.default", "{displayName}.{argumentsWithNames}"))
            .build(), new Runner());
        Thread.interrupted();
        Program.killAll();
        sendNotes();
        boolean hasLeaked = Thread.getAllStackTraces().keySet().stream()
            .anyMatch(thread -> CLIENT_THREAD.matcher(thread.getName()).find());
        send("end", hasLeaked ? "leaked" : "clean");
    }

    public static void main(String[] arguments) {
        System.setIn(InputStream.nullInputStream());
        try {
            Launcher launcher = LauncherFactory.create(
                LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build());
            for (String line; (line = COMMANDS.readLine()) != null; ) {
                String[] cells = line.split("\t");
                log = new PrintStream(new FileOutputStream(cells[1]), true);
                System.setOut(log);
                System.setErr(log);
                runClass(launcher, cells[0]);
            }
        } catch (Throwable e) {
            e.printStackTrace(log);
        }
        Runtime.getRuntime().halt(0);
    }
}
