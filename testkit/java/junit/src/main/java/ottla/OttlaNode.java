package ottla;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.grack.nanojson.JsonObject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** A broker of an {@link OttlaCluster}. Each action returns when it has taken effect. */
public final class OttlaNode {
  private final DevProcess process;
  private final JsonObject fields;

  OttlaNode(DevProcess process, JsonObject fields) {
    this.process = process;
    this.fields = fields;
  }

  public int getId() {
    return fields.getInt("id");
  }

  public String getAddress() {
    return fields.getString("address");
  }

  public String getLog() {
    try {
      return new String(Files.readAllBytes(Path.of(fields.getString("log"))), UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void act(String action) {
    process.call("POST", "/nodes/" + getId() + "/" + action, Map.of());
  }

  /** A controlled shutdown. */
  public void stop() {
    act("stop");
  }

  /** A crash. */
  public void kill() {
    act("kill");
  }

  /** The node keeps its connections, and responds to nothing until {@link #resume}. */
  public void freeze() {
    act("freeze");
  }

  public void resume() {
    act("resume");
  }

  /** Starts it again, with its port and data. */
  public void start() {
    act("start");
  }

  public void restart() {
    act("restart");
  }
}
