package ottla;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.grack.nanojson.JsonObject;
import com.grack.nanojson.JsonParser;
import com.grack.nanojson.JsonParserException;
import com.grack.nanojson.JsonWriter;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A running {@code ottla dev}. It ends when its stdin closes, so also if the JVM is killed. */
final class DevProcess {
  private static final int TIMEOUT_MS = 90_000;
  private static byte[] bundled;

  private final Process process;
  private final InputStream messages;
  private JsonObject ready;

  private DevProcess(Process process, InputStream messages) {
    this.process = process;
    this.messages = messages;
  }

  static DevProcess start(List<String> options) {
    if (!System.getProperty("os.name").equals("Linux")) {
      throw new IllegalStateException(
          "Ottla runs only on Linux, so use its container image on this system.");
    }
    DevProcess dev;
    try {
      dev = launch(options);
    } catch (IOException e) {
      throw new IllegalStateException(
          "Cannot run Ottla, which needs glibc 2.34 and an executable java.io.tmpdir: " + e, e);
    }
    try {
      String line = dev.process.inputReader(UTF_8).readLine();
      dev.ready = JsonParser.object().from(line == null ? "" : line);
      return dev;
    } catch (IOException | JsonParserException e) {
      throw new IllegalStateException("Ottla did not start:\n" + dev.end());
    }
  }

  /**
   * The files are private, and deleted as soon as the program runs. One launch runs at a time,
   * because a new process that inherits a file which is being written makes that file busy.
   */
  private static synchronized DevProcess launch(List<String> options) throws IOException {
    Path folder = Files.createTempDirectory("ottla-start-");
    Path copy = folder.resolve("ottla");
    Path stderr = folder.resolve("stderr");
    try {
      String program = System.getenv().getOrDefault("OTTLA_BINARY", "");
      if (program.isEmpty()) {
        Files.write(copy, bundledProgram()).toFile().setExecutable(true);
        program = copy.toString();
      }
      List<String> command = new ArrayList<>(List.of(program, "dev", "--json"));
      command.addAll(options);
      Process process = new ProcessBuilder(command).redirectError(stderr.toFile()).start();
      return new DevProcess(process, new FileInputStream(stderr.toFile()));
    } finally {
      for (Path path : List.of(copy, stderr, folder)) {
        Files.deleteIfExists(path);
      }
    }
  }

  private static byte[] bundledProgram() throws IOException {
    if (bundled == null) {
      String name = "linux-" + System.getProperty("os.arch").replace("aarch64", "arm64");
      try (InputStream in = DevProcess.class.getResourceAsStream(name)) {
        if (in == null) {
          throw new IllegalStateException(
              "This jar has no program for " + name + "; set OTTLA_BINARY.");
        }
        bundled = in.readAllBytes();
      }
    }
    return bundled;
  }

  /** The line that the program printed when it was ready. */
  JsonObject ready() {
    return ready;
  }

  /** Returns what the program has written to stderr. */
  String end() {
    process.destroy();
    process.onExit().join();
    try (messages) {
      return new String(messages.readAllBytes(), UTF_8);
    } catch (IOException e) {
      return e.toString();
    }
  }

  JsonObject call(String method, String path, Map<String, Object> body) {
    try {
      URI uri = URI.create(ready.getString("http_url") + "/api/v1" + path);
      HttpURLConnection http = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
      http.setRequestMethod(method);
      http.setRequestProperty("Connection", "close");
      http.setReadTimeout(TIMEOUT_MS);
      if (body != null) {
        http.setDoOutput(true);
        http.getOutputStream().write(JsonWriter.string(body).getBytes(UTF_8));
      }
      boolean failed = http.getResponseCode() >= HttpURLConnection.HTTP_BAD_REQUEST;
      try (InputStream in = failed ? http.getErrorStream() : http.getInputStream()) {
        JsonObject result = JsonParser.object().from(new String(in.readAllBytes(), UTF_8));
        if (failed) {
          throw new IllegalStateException(result.getObject("error").getString("message"));
        }
        return result;
      }
    } catch (IOException | JsonParserException e) {
      throw new IllegalStateException("Ottla does not respond: " + e, e);
    }
  }
}
