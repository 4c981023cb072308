// Tests of a user's project, for the parts of the package that the manual's example leaves out.
import { start } from "ottla";
import { expect, test } from "vitest";

const get = async (url: string) => (await fetch(url)).json();

test("the init file and node control", async () => {
  await using cluster = await start({ init: "ottla.yaml" });
  const node = await cluster.leader("orders", 1);
  for (const action of ["freeze", "resume", "stop", "start", "restart"] as const) {
    await node[action]();
  }
  expect((await cluster.nodes[0].log()).match(/ready after/g)).toHaveLength(3);
  expect(await get(`${cluster.schemaRegistryUrl}/subjects`)).toEqual(["orders-value"]);
  expect(process.env.KAFKA_BROKERS).toMatch(/^127\.0\.0\.1:\d+$/);
});

test("faults", async () => {
  await using cluster = await start();
  const url = `${cluster.httpUrl}/api/v1/faults`;
  const removed = await cluster.inject({ api: "Fetch", error: "CORRUPT_MESSAGE" });
  await removed.remove();
  expect(await removed.hits()).toBe(0);
  await cluster.inject({ api: "EndTxn", delayMs: 5, transactionalId: "t", clientId: "c" });
  const items = [{ delay_ms: 5, transactional_id: "t", client_id: "c" }];
  expect(await get(url)).toMatchObject({ items });
  await cluster.clearFaults();
  expect(await get(url)).toEqual({ items: [] });
  await expect(cluster.inject({ api: "Fetch", error: "OOPS" })).rejects.toThrow("is no error");
});

test("a failed start", async () => {
  const config = { "authorizer.class.name": "Mine" };
  await expect(start({ config })).rejects.toThrow(/log of node 1.*Mine/s);
});
