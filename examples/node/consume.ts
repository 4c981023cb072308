// Reads orders as a member of the group "kitchen", until Ctrl-C.
import { Consumer, stringDeserializers } from "@platformatic/kafka";

const consumer = new Consumer({
  clientId: "kitchen",
  bootstrapBrokers: ["localhost:9092"],
  groupId: "kitchen",
  deserializers: stringDeserializers,
  maxWaitTime: 500,
});
const orders = await consumer.consume({
  topics: ["orders"],
  mode: "committed",
  fallbackMode: "earliest", // A new group starts at the first record.
  autocommit: false,
});
process.once("SIGINT", () => void orders.close());

for await (const order of orders) {
  console.log(`${order.key} ordered ${order.value}`);
  await order.commit(); // A crash before this line repeats the record.
}
await consumer.close(); // This hands the partitions to the other members.
