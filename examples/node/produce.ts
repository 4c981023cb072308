// Writes three orders, and prints where the broker has stored each.
import { compatibilityPartitioner, Producer, stringSerializers } from "@platformatic/kafka";

const producer = new Producer({
  clientId: "shop",
  bootstrapBrokers: ["localhost:9092"],
  serializers: stringSerializers,
  idempotent: true, // A retry writes no duplicate.
  partitioner: compatibilityPartitioner, // A key gets the same partition as in the Java client.
});
const orders = [
  { topic: "orders", key: "alice", value: "tea" },
  { topic: "orders", key: "carol", value: "coffee" },
  { topic: "orders", key: "alice", value: "cake" },
];
for (const order of orders) {
  // For a higher rate, pass many messages to one call.
  const { offsets = [] } = await producer.send({ messages: [order] });
  for (const { partition, offset } of offsets) {
    console.log(`Stored in partition ${partition} at offset ${offset}`);
  }
}
await producer.close();
