// Logs in with SCRAM as the user "shop", and writes an order.
import { Producer, stringSerializers } from "@platformatic/kafka";

const producer = new Producer({
  clientId: "shop",
  bootstrapBrokers: ["localhost:9092"],
  serializers: stringSerializers,
  // With TLS, also set the option tls.
  sasl: { mechanism: "SCRAM-SHA-512", username: "shop", password: process.env.SHOP_PASSWORD },
});
const { offsets = [] } = await producer.send({ messages: [{ topic: "orders", value: "tea" }] });
for (const { offset } of offsets) {
  console.log(`Logged in and stored an order at offset ${offset}`);
}
await producer.close();
