package ottla;

import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;

/** An Ottla process. Its output goes to the log of the test class, and a crash fails the test. */
public final class Program {
    /** Null when the tests run on Kafka itself. */
    public static final String PATH = System.getProperty("ottla.program");
    /** Settings that make a node small. */
    public static final Map<String, String> SMALL = Map.of("ottla.shards", "2",
        "ottla.http.listener", "", "ottla.disk.reserve.bytes", "0",
        "journal.file.bytes", "1048576");

    private static final int STOP_S = 90;
    private static final int KILLED = 128 + 9;
    private static final Set<Program> RUNNING = ConcurrentHashMap.newKeySet();
    private static final AtomicInteger PORTS_TAKEN = new AtomicInteger();

    private final int nodeId;
    private final Process process;
    private final Thread copier;
    private volatile String lastError = "no error logged";

    public Program(int nodeId, List<String> arguments) throws IOException {
        ProcessBuilder builder = new ProcessBuilder(PATH).redirectErrorStream(true);
        builder.command().addAll(arguments);
        builder.environment().put("KAFKA_OPTS", securityFiles());
        this.nodeId = nodeId;
        // Until its exec, another child may hold the socket that was just closed for this one.
        synchronized (Program.class) {
            process = builder.start();
        }
        RUNNING.add(this);
        copier = inBackground(this::copyOutput);
    }

    /** The JVM has its own network namespace, so all ports below the ephemeral range are free. */
    public static int freePort() {
        return 10000 + PORTS_TAKEN.getAndIncrement() % 20000;
    }

    /** Runs a task that ends with an exception when its socket or pipe is closed. */
    static Thread inBackground(Callable<?> task) {
        Thread thread = new Thread(new FutureTask<>(task), "ottla-io");
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    static void killAll() {
        RUNNING.forEach(Program::kill);
    }

    private static String securityFiles() {
        StringJoiner options = new StringJoiner(" ");
        for (String name : List.of("java.security.auth.login.config", "java.security.krb5.conf")) {
            String path = System.getProperty(name);
            if (path != null && new File(path).exists()) options.add("-D" + name + "=" + path);
        }
        return options.toString();
    }

    private Void copyOutput() throws IOException {
        for (String line; (line = process.inputReader().readLine()) != null; ) {
            Runner.log.println("[node " + nodeId + "] " + line);
            if (line.contains(" ERROR ") || line.contains("Assertion")) lastError = line;
        }
        return null;
    }

    boolean isAlive() {
        return process.isAlive();
    }

    boolean succeeds() throws InterruptedException {
        return process.waitFor(STOP_S, TimeUnit.SECONDS) && process.exitValue() == 0;
    }

    /** Ends a process that did not start. Status 1 is no crash here: it rejects a setting. */
    IOException startFailure() throws InterruptedException {
        end(1);
        copier.join();
        return new IOException("node " + nodeId + " did not start: " + lastError);
    }

    /** Controlled shutdown. */
    void stop() throws InterruptedException {
        process.toHandle().destroy();
        if (!succeeds()) Runner.note("crash", "node " + nodeId + " did not shut down cleanly");
        kill();
    }

    public void kill() {
        end(0);
    }

    private void end(int allowedStatus) {
        if (!RUNNING.remove(this)) return;
        boolean wasAlive = process.isAlive();
        process.toHandle().destroyForcibly();
        int status = process.onExit().join().exitValue();
        if (status != allowedStatus && !(wasAlive && status == KILLED))
            Runner.note("crash", "node " + nodeId + " exited with " + status + ": " + lastError);
    }
}
