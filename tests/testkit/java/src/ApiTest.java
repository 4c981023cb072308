import static org.junit.jupiter.api.Assertions.*;

import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.*;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.function.Executable;
import ottla.*;

/** Tests of a user's project, for the parts of the package that the manual's example leaves out. */
class ApiTest {
  @RegisterExtension static OttlaCluster shared = new OttlaCluster();
  @RegisterExtension OttlaCluster own = new OttlaCluster().withInit(Path.of("ottla.yaml"));

  static String get(String url) throws Exception {
    try (var in = URI.create(url).toURL().openStream()) {
      return new String(in.readAllBytes()).trim();
    }
  }

  static void assertFails(String text, Executable action) {
    String message = assertThrows(IllegalStateException.class, action).getMessage();
    assertTrue(message.contains(text), message);
  }

  static int starts(OttlaNode node) {
    return node.getLog().split("ready after").length - 1;
  }

  @RepeatedTest(2)
  void onlyAStaticClusterOutlivesATest(RepetitionInfo info) throws Exception {
    OttlaNode node = own.getLeader("orders", 1);
    node.freeze();
    node.resume();
    node.stop();
    node.start();
    assertEquals(2, starts(node));
    assertEquals("[\"orders-value\"]", get(own.getSchemaRegistryUrl() + "/subjects"));
    shared.getNodes().get(0).restart();
    assertEquals(1 + info.getCurrentRepetition(), starts(shared.getNodes().get(0)));
  }

  @Test
  void faults() throws Exception {
    String url = own.getHttpUrl() + "/api/v1/faults";
    Fault closed = own.fault("Heartbeat").group("g").disconnectBefore().inject();
    closed.close();
    assertEquals(0, closed.getHits());
    var selected = own.fault("Produce").node(1).topic("a").partition(2).transactionalId("t");
    selected.clientId("c").delay(Duration.ofSeconds(1)).count(-1).inject();
    assertEquals(
        "{items:[{id:2,hits:0,api:Produce,node:1,topic:a,partition:2,transactional_id:t,"
            + "client_id:c,delay_ms:1000,count:-1}]}",
        get(url).replace("\"", ""));
    own.clearFaults();
    assertEquals("{\"items\":[]}", get(url));
    assertFails("is no error", own.fault("Fetch").error("OOPS")::inject);
  }

  @Test
  void aFailedStart() {
    assertFails("log of node 1", new OttlaCluster().withConfig("authorizer.class.name", "X")::start);
  }

  @Test
  void anotherSystem() {
    String name = System.setProperty("os.name", "Mac OS X");
    try {
      assertFails("use its container image", new OttlaCluster()::start);
    } finally {
      System.setProperty("os.name", name);
    }
  }
}
