// Writes exactly one invoice for each order, until Ctrl-C.
// An error ends the program. Its next start aborts the open transaction and repeats that work.
import { Consumer, Producer, stringDeserializers, stringSerializers } from "@platformatic/kafka";

const connection = { clientId: "billing", bootstrapBrokers: ["localhost:9092"] };
const producer = new Producer({
  ...connection,
  serializers: stringSerializers,
  idempotent: true,
  transactionalId: "billing-1", // Each running copy needs its own, and keeps it across restarts.
});
// The first transaction registers that id. Without the -1, this client is fenced after a restart.
let transaction = await producer.beginTransaction({ producerId: -1n, producerEpoch: -1 });

const consumer = new Consumer({
  ...connection,
  groupId: "billing",
  deserializers: stringDeserializers,
  maxWaitTime: 500,
});
const orders = await consumer.consume({
  topics: ["orders"],
  mode: "committed",
  fallbackMode: "earliest",
  autocommit: false, // The transaction commits the offsets.
});
process.once("SIGINT", () => void orders.close());

for await (const order of orders) {
  const invoice = { topic: "invoices", key: order.key, value: `invoice for ${order.value}` };
  await transaction.send({ messages: [invoice] });
  await transaction.addConsumer(consumer);
  await transaction.addOffset(order);
  await transaction.commit();
  console.log(`Billed ${order.value}`);
  transaction = await producer.beginTransaction();
}
await transaction.cancel();
await consumer.close();
await producer.close();
