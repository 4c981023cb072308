// Registers an Avro schema, writes a payment with it, and decodes the topic's first record.
import { readFile } from "node:fs/promises";
import { SchemaRegistry, SchemaType } from "@kafkajs/confluent-schema-registry";
import { Consumer, Producer } from "@platformatic/kafka";

interface Payment {
  customer: string;
  cents: number;
}

const registry = new SchemaRegistry({ host: "http://localhost:9404/registry" });
const { id } = await registry.register(
  { type: SchemaType.AVRO, schema: await readFile("../payment.avsc", "utf8") },
  { subject: "payments-value" },
);

// The writer puts the schema's id before the data.
const value = await registry.encode(id, { customer: "alice", cents: 450 });
const connection = { clientId: "accounts", bootstrapBrokers: ["localhost:9092"] };
const producer = new Producer({ ...connection, idempotent: true });
await producer.send({ messages: [{ topic: "payments", value }] });
await producer.close();

// The reader fetches the writer's schema by that id.
const consumer = new Consumer({ ...connection, groupId: "accounts", maxWaitTime: 500 });
for await (const record of await consumer.consume({ topics: ["payments"], mode: "earliest" })) {
  const payment = (await registry.decode(record.value)) as Payment;
  console.log(`${payment.customer} paid ${payment.cents} cents`);
  break;
}
await consumer.close(true);
