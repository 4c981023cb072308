package ottla;

import com.grack.nanojson.JsonObject;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** An injected fault; see {@link OttlaCluster#fault}. */
public final class Fault implements AutoCloseable {
  private final DevProcess process;
  private final String path;
  private JsonObject removed;

  private Fault(DevProcess process, long id) {
    this.process = process;
    this.path = "/faults/" + id;
  }

  /** The number of requests that it has hit; also known after {@link #close}. */
  public synchronized long getHits() {
    return (removed != null ? removed : process.call("GET", path, null)).getLong("hits");
  }

  /** Removes the fault. */
  @Override
  public synchronized void close() {
    if (removed == null) {
      removed = process.call("DELETE", path, null);
    }
  }

  /** The actions of a fault, and its selectors, all of which must match a request. */
  public static final class Builder {
    private final DevProcess process;
    private final Map<String, Object> members = new HashMap<>();

    Builder(DevProcess process, String api) {
      this.process = process;
      members.put("api", api);
    }

    private Builder with(String key, Object value) {
      members.put(key, value);
      return this;
    }

    /** An error of Kafka's protocol, such as "NOT_ENOUGH_REPLICAS". */
    public Builder error(String name) {
      return with("error", name);
    }

    public Builder delay(Duration delay) {
      return with("delay_ms", delay.toMillis());
    }

    /** Closes the connection in place of the request's work. */
    public Builder disconnectBefore() {
      return with("disconnect", "before");
    }

    /** Does the work, and closes the connection in place of the response. */
    public Builder disconnectAfter() {
      return with("disconnect", "after");
    }

    /** The number of requests to hit: 1 unless given, and -1 for all. */
    public Builder count(int count) {
      return with("count", count);
    }

    public Builder node(int id) {
      return with("node", id);
    }

    public Builder topic(String name) {
      return with("topic", name);
    }

    public Builder partition(int index) {
      return with("partition", index);
    }

    public Builder group(String id) {
      return with("group", id);
    }

    public Builder transactionalId(String id) {
      return with("transactional_id", id);
    }

    public Builder clientId(String id) {
      return with("client_id", id);
    }

    public Fault inject() {
      return new Fault(process, process.call("POST", "/faults", members).getLong("id"));
    }
  }
}
