import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import ottla.OttlaCluster;

/** A test of a user's project that is killed while it runs. */
class Hangs {
  @RegisterExtension OttlaCluster cluster = new OttlaCluster();

  @Test
  void hangs() throws Exception {
    Files.createFile(Path.of("started"));
    Thread.sleep(300_000);
  }
}
