// start.js MODE IMAGE: prints "bootstrap HOST:PORT [URL..]", and stops at the end of input.
import { readFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { KafkaContainer } from "@testcontainers/kafka";
import { RedpandaContainer } from "@testcontainers/redpanda";
import { Wait } from "testcontainers";

const [mode, image] = process.argv.slice(2);
// Podman 4.3 lists an image's exposed ports as bindings, for which Testcontainers then waits.
const exposed = [9092, 9404];

async function serve(container, ...addresses) {
  console.log("bootstrap", ...addresses);
  await text(process.stdin);
  await container.stop();
}

if (mode === "redpanda") {
  const panda = await new RedpandaContainer(image).withExposedPorts(...exposed).start();
  await serve(
    panda,
    panda.getBootstrapServers(),
    panda.getSchemaRegistryAddress(),
    panda.getAdminAddress(),
    panda.getRestProxyAddress(),
  );
} else {
  const kafka = new KafkaContainer(image).withExposedPorts(...exposed);
  // Without a strategy, this release returns before any image has started its broker.
  kafka.withWaitStrategy(Wait.forHealthCheck());
  kafka.withLogConsumer((log) => log.pipe(process.stderr, { end: false }));
  const port = mode.includes("sasl") ? 9096 : 9093;
  if (mode.includes("kraft")) kafka.withKraft();
  if (mode.includes("sasl")) {
    kafka.withSaslSslListener({
      port,
      sasl: { mechanism: "SCRAM-SHA-256", user: { name: "admin", password: "secret" } },
      keystore: { content: readFileSync(`${process.env.IDENTITY}.p12`), passphrase: "secret" },
    });
  }
  const started = await kafka.start();
  await serve(started, `${started.getHost()}:${started.getMappedPort(port)}`);
}
